package transfer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/stream/wire"
)

// Source sends a feed to one target. It tracks the target's position and replaces broken data
// connections until the run ends. It maintains this invariant:
//
//	taken ≤ next ≤ taken+windowSize
type Source struct {
	Config
	feed  *Feed
	ctx   context.Context //nolint:containedctx // the run's context, shared by all connections
	tasks sync.WaitGroup

	// Used by Follow, and afterwards only by the goroutine that calls Acknowledge.
	count    map[Kind]int // number of connections being maintained
	baseline Line         // statistics at the start of the current sample

	// Guarded by feed.mu.
	taken     uint64    // number of chunks acknowledged
	next      uint64    // first chunk not yet assigned to a connection
	lost      []uint64  // chunks to resend before any others, ascending
	sending   int       // number of chunks being written
	pace      float64   // send time in ns per byte on one connection
	lanes     []*lane   // open connections
	over      bool      // the source has left the feed
	begun     time.Time // when the first connection was opened
	peakConns int       // peak number of active connections
	replaced  int       // number of connections that broke
	bytes     int64     // bytes sent, including chunk headers and resends
	why       string    // human-readable reason for the transport; empty for the default, QUIC
}

// Config describes how a Source reaches its target.
type Config struct {
	// Dial opens a data connection of the given kind.
	Dial func(context.Context, Kind) (Conn, error)
	// Fail ends the run.
	Fail    context.CancelCauseFunc
	Limits  []*rate.Limiter // bandwidth limits, all of which apply; see NewLimit
	Wish    Kind            // transport policy
	Blocked bool            // the target does not answer over UDP
	Shared  bool            // use a single stream on an existing connection
	RTT     time.Duration   // round-trip time, or 0 if unknown
}

// lane is one open data connection.
type lane struct {
	Conn
	sent  []uint64 // chunks sent that may still be unacknowledged
	ended bool     // the connection has ended
}

// Follow sends everything written to f to one target until ctx, the run's context, ends. It returns
// wire.ErrMisuse if the feed has already started.
func Follow(ctx context.Context, f *Feed, c Config) (*Source, error) {
	s := &Source{Config: c, feed: f, ctx: ctx, count: make(map[Kind]int)}
	if err := f.follow(s); err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { f.leave(s) })
	kind, why := c.Wish.BeginsOn(c.Blocked)
	if c.Shared {
		kind, why = QUIC, "quic: a small run shares the control connection"
	}
	s.why = why
	s.ensureConns(kind, Line{RTT: c.RTT, LeastRTT: c.RTT}.wanted())
	return s, nil
}

// Wait blocks until all connections have ended. The context passed to Follow must be cancelled first.
func (s *Source) Wait() { s.tasks.Wait() }

// take waits for the next chunk for la to send. It returns nil once the connection or the run has
// ended. The caller must pass the chunk to finishSend.
func (s *Source) take(la *lane) *chunk {
	f := s.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	for !s.over && !la.ended {
		if la.Kind() == s.kind() {
			if n, ok := s.pick(); ok {
				la.sent = append(slices.DeleteFunc(la.sent, func(n uint64) bool { return n < s.taken }), n)
				c := f.chunks[n-f.first]
				c.users++
				s.sending++
				return c
			}
			if s.next == f.next() {
				f.idle++
				f.changed.Wait()
				f.idle--
				continue
			}
		}
		f.changed.Wait()
	}
	return nil
}

// pick returns the next chunk number to send, preferring lost chunks. s.feed.mu must be held.
func (s *Source) pick() (n uint64, ok bool) {
	if len(s.lost) > 0 {
		n, s.lost = s.lost[0], s.lost[1:]
		return n, true
	}
	if s.next == s.feed.next() || s.next == s.taken+windowSize {
		return 0, false
	}
	s.next++
	return s.next - 1, true
}

// finishSend releases c and records how long it took to send.
func (s *Source) finishSend(c *chunk, took time.Duration) {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	s.pace = smooth(s.pace, float64(took)/float64(len(c.data)))
	c.users--
	s.feed.release(c)
	s.sending--
	if s.sending == 0 {
		s.feed.changed.Broadcast() // All may be waiting for this chunk
	}
}

// linkPace returns the send time in ns per byte over all connections, which share the link and the
// bandwidth limits. It returns 0 if that is not yet known. s.feed.mu must be held.
func (s *Source) linkPace() float64 {
	pace := s.pace / float64(max(s.sending, 1))
	for _, l := range s.Limits {
		if limit := l.Limit(); limit != rate.Inf {
			pace = max(pace, float64(time.Second)/float64(limit))
		}
	}
	return pace
}

// Acknowledge records how many chunks the target has consumed and adapts the connections to the
// path statistics. The error wraps wire.ErrBadStream if the count decreases or exceeds the number
// of chunks sent.
func (s *Source) Acknowledge(taken uint64) error {
	if err := s.ack(taken); err != nil {
		return err
	}
	s.adapt()
	return nil
}

func (s *Source) ack(taken uint64) error {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	if taken < s.taken || taken > s.next {
		return fmt.Errorf("target acknowledged %d chunks, want %d to %d: %w", taken, s.taken, s.next, wire.ErrBadStream)
	}
	if taken > s.taken {
		s.taken = taken
		s.lost = slices.DeleteFunc(s.lost, func(n uint64) bool { return n < taken })
		s.feed.trim()
		s.feed.changed.Broadcast()
	}
	return nil
}

// Waits reports whether any submitted chunk is still unacknowledged.
func (s *Source) Waits() bool {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	return s.taken < s.feed.next()
}

// All waits until the feed has ended and every chunk has been sent, and returns the totals. ok is
// false if the run ended first.
func (s *Source) All() (bytes int64, chunks uint64, ok bool) {
	f := s.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	for !s.over && (!f.ended || s.next < f.next() || len(s.lost)+s.sending > 0) {
		f.changed.Wait()
	}
	return f.bytes, f.next(), !s.over
}

// Stats holds the transfer statistics of a Source.
type Stats struct {
	RawBytes  int64 // raw stream bytes, counted in whole chunks until the stream ends
	DataBytes int64 // bytes on data connections, with resends and chunk headers but no transport overhead

	Kind     Kind   // active transport, or zero if no connection is open
	Conns    int    // peak number of active connections
	Replaced int    // number of connections that broke
	Why      string // human-readable reason for the transport; empty for the default
}

// Stats returns the current statistics. It is safe for concurrent use.
func (s *Source) Stats() Stats {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	t := Stats{RawBytes: s.feed.bytes, DataBytes: s.bytes, Conns: s.peakConns, Replaced: s.replaced, Why: s.why}
	if len(s.lanes) > 0 {
		t.Kind = s.kind()
	}
	return t
}
