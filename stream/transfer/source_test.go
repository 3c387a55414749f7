package transfer

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"testing"
	"time"

	"btrmesh/stream/wire"
)

// idle is a stub connection that carries no data.
type idle struct {
	Conn
	on Kind
}

func (i idle) Kind() Kind { return i.on }
func (idle) Line() Line   { return Line{} }

// sentTo returns a source with 8 chunks, and a connection that has sent the first 4.
func sentTo(t *testing.T) (*Source, *lane) {
	t.Helper()
	f := NewFeed(slog.New(slog.DiscardHandler))
	s := &Source{feed: f}
	if err := f.follow(s); err != nil {
		t.Fatal(err)
	}
	for range 8 {
		f.filling = append(f.block(), 1)
		f.submit()
	}
	la := s.join(idle{on: QUIC})
	for range 4 {
		s.finishSend(s.take(la), 0)
	}
	return s, la
}

func TestSource_ValidatesAcknowledgements(t *testing.T) {
	cases := map[string]struct {
		reports []uint64
		fails   bool
	}{
		"repeated zero":      {[]uint64{0, 0}, false},
		"increasing":         {[]uint64{1, 2, 2, 4}, false},
		"more than was sent": {[]uint64{5}, true},
		"backwards":          {[]uint64{2, 1}, true},
		"maximum value":      {[]uint64{math.MaxUint64}, true},
	}
	for name, c := range cases {
		s, _ := sentTo(t)
		var err error
		for _, taken := range c.reports {
			err = s.ack(taken)
		}
		if errors.Is(err, wire.ErrBadStream) != c.fails {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSource_ResendsLostChunksFirst(t *testing.T) {
	s, la := sentTo(t)
	if err := s.ack(2); err != nil {
		t.Fatal(err)
	}
	s.leave(la, true)
	next := s.join(idle{on: QUIC})
	var got []uint64
	for range 4 {
		c := s.take(next)
		got = append(got, c.number)
		s.finishSend(c, 0)
	}
	if want := []uint64{2, 3, 4, 5}; !slices.Equal(got, want) || s.replaced != 1 {
		t.Errorf("sent %v, want %v; %d replaced", got, want, s.replaced)
	}
}

func TestSource_FallsBackToStandbyQUIC(t *testing.T) {
	s, quic := sentTo(t)
	tcp := s.join(idle{on: TCP})
	taken := make(chan *chunk)
	go func() { taken <- s.take(quic) }()
	if c := s.take(tcp); c.number != 4 {
		t.Errorf("tcp takes chunk %d", c.number)
	}
	s.leave(tcp, true)
	if c := <-taken; c.number != 4 {
		t.Errorf("quic takes chunk %d", c.number)
	}
}

// measured is a stub connection with fixed statistics.
type measured struct {
	idle
	line Line
}

func (m measured) Line() Line { return m.line }

func TestSource_LeavesQUICEarlyOnRandomLoss(t *testing.T) {
	const far = 50 * time.Millisecond
	for name, c := range map[string]struct {
		wish Kind
		lost int64
		rtt  time.Duration
		want bool
	}{
		"random loss":   {Any, 4, far, true},
		"one loss":      {Any, 1, far, false},
		"full queue":    {Any, 4, 2 * far, false},
		"QUIC required": {QUIC, 4, far, false},
	} {
		s, _ := sentTo(t)
		s.ctx, s.Wish, s.RTT, s.count = t.Context(), c.wish, far, map[Kind]int{QUIC: MaxConns}
		s.Dial = func(context.Context, Kind) (Conn, error) { return nil, errBroke }
		s.join(measured{idle{on: QUIC}, Line{Packets: 400, Lost: c.lost, RTT: c.rtt, LeastRTT: far}})
		s.adapt()
		s.Wait()
		if got := s.count[TCP] > 0; got != c.want {
			t.Errorf("%s: dialled TCP: %v, want %v", name, got, c.want)
		}
	}
}
