package transfer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// Delays before a data connection is redialled.
const (
	minRedialDelay = 100 * time.Millisecond // doubles after each failure
	maxRedialDelay = 2 * time.Second
	giveUpDelay    = 4 * minRedialDelay // reached on the third consecutive failure
)

var errBroke = errors.New("the connection broke")

// ensureConns starts goroutines so that at least n data connections of the given kind are maintained.
func (s *Source) ensureConns(kind Kind, n int) {
	if s.Shared {
		n = 1
	}
	for ; s.count[kind] < n; s.count[kind]++ {
		s.tasks.Go(func() { s.maintainConn(kind) })
	}
}

// maintainConn keeps one data connection open until the run ends or falls back to QUIC.
func (s *Source) maintainConn(kind Kind) {
	breaks := 0
	for pause := minRedialDelay; ; pause = min(2*pause, maxRedialDelay) {
		opened, err := s.dialAndSend(s.ctx, kind)
		// Only an open connection can break, so any new break shows that the target still accepts them.
		if n := s.Stats().Replaced; n > breaks {
			breaks = n
			pause = minRedialDelay
		}
		if s.ctx.Err() != nil || !opened && s.handleDialError(kind, pause, err) {
			return
		}
		s.feed.log.Debug("data connection lost", "kind", kind.String(), "err", err)
		select {
		case <-time.After(pause):
		case <-s.ctx.Done():
			return
		}
	}
}

// handleDialError reports whether to stop redialling. That is the case when an optional switch to
// TCP fails and the run can stay on its QUIC connections. If the policy requires TCP, repeated
// failures end the run.
func (s *Source) handleDialError(kind Kind, pause time.Duration, err error) bool {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	switch {
	case kind == QUIC || s.kind() == TCP || s.Blocked:
		return false
	case s.Wish == TCP:
		if pause >= giveUpDelay {
			s.Fail(err)
		}
		return false
	default:
		s.why = "quic: " + err.Error()
		return true
	}
}

// dialAndSend opens a data connection and sends chunks until the connection or the run ends.
func (s *Source) dialAndSend(ctx context.Context, kind Kind) (opened bool, err error) {
	on, err := s.Dial(ctx, kind)
	if err != nil {
		return false, err
	}
	defer on.Cut()
	defer context.AfterFunc(ctx, on.Cut)()
	la := s.join(on)
	defer func() { s.leave(la, ctx.Err() == nil) }()
	var watched sync.WaitGroup
	defer watched.Wait()
	over := make(chan struct{})
	defer close(over)
	watched.Go(func() {
		select {
		case <-on.Gone():
			s.end(la)
		case <-over:
		}
	})
	for {
		c := s.take(la)
		if c == nil {
			return true, errBroke
		}
		data, begun := s.feed.packed(c), time.Now()
		_, err := Paced(ctx, countingConn{on, s}, s.Limits, data)
		s.finishSend(c, time.Since(begun))
		if err != nil {
			return true, err
		}
	}
}

// countingConn counts bytes as they are written, because a whole chunk can take a long time under a
// low bandwidth limit.
type countingConn struct {
	Conn
	of *Source
}

func (c countingConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.of.feed.mu.Lock()
	defer c.of.feed.mu.Unlock()
	c.of.bytes += int64(n)
	return n, err
}

// join adds a connection.
func (s *Source) join(on Conn) *lane {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	la := &lane{Conn: on}
	s.lanes = append(s.lanes, la)
	if s.begun.IsZero() {
		s.begun = time.Now()
	}
	s.peakConns = max(s.peakConns, len(s.activeLanes()))
	s.feed.changed.Broadcast()
	return la
}

// leave removes a connection and queues its unacknowledged chunks for resending.
func (s *Source) leave(la *lane, broke bool) {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	s.lanes = slices.DeleteFunc(s.lanes, func(o *lane) bool { return o == la })
	if broke {
		s.replaced++
	}
	for _, n := range la.sent {
		if n >= s.taken {
			s.lost = append(s.lost, n)
		}
	}
	slices.Sort(s.lost)
	s.feed.changed.Broadcast()
}

// end stops la from taking more chunks after its connection has ended.
func (s *Source) end(la *lane) {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	la.ended = true
	s.feed.changed.Broadcast()
}

// kind returns the active transport. TCP is dialled only when it is preferred, so it is active
// whenever a TCP connection is open; QUIC connections then stay on standby. s.feed.mu must be held.
func (s *Source) kind() Kind {
	if slices.ContainsFunc(s.lanes, func(la *lane) bool { return la.Kind() == TCP }) {
		return TCP
	}
	return QUIC
}

// activeLanes returns the connections of the active transport. s.feed.mu must be held.
func (s *Source) activeLanes() (list []*lane) {
	for _, la := range s.lanes {
		if la.Kind() == s.kind() {
			list = append(list, la)
		}
	}
	return list
}

// adapt switches to TCP, at most once per run, if that would be faster. It also adds connections on
// a lossy path.
func (s *Source) adapt() {
	if s.Shared || s.Blocked {
		return
	}
	kind, all := s.line()
	if s.Wish == TCP && kind != TCP {
		return // no connection is open yet
	}
	starting := kind == QUIC && s.baseline.Packets == 0
	if starting && s.probesForLoss() && all.hasRandomLoss() && s.decide(all.lossReason()) {
		s.ensureConns(TCP, Line{}.wanted())
		return
	}
	recent := all.since(s.baseline)
	if recent.Packets < 0 || recent.Packets >= minSamplePackets {
		firstSample := s.baseline.Packets == 0
		s.baseline = all
		if firstSample {
			return // losses during slow start do not reflect the quality of the path
		}
	}
	if why := recent.reasonForTCP(); why != "" && kind == QUIC && s.Wish == Any && s.decide(why) {
		s.ensureConns(TCP, Line{}.wanted())
		return
	}
	s.ensureConns(kind, recent.wanted())
}

// probesForLoss reports whether the run leaves QUIC at the first signs of loss. With a long round trip,
// loss slows QUIC so much that a full sample would take seconds.
func (s *Source) probesForLoss() bool {
	return s.Wish == Any && !s.Shared && !s.Blocked && s.RTT > highRTT
}

// line returns the active transport and the combined statistics of its connections.
func (s *Source) line() (kind Kind, sum Line) {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	for _, la := range s.activeLanes() {
		sum = sum.plus(la.Line())
	}
	sum.Took = time.Since(s.begun)
	return s.kind(), sum
}

// decide records the reason for switching to TCP. It returns false if the transport was already chosen.
func (s *Source) decide(why string) bool {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	if s.why != "" {
		return false
	}
	s.why = why
	return true
}
