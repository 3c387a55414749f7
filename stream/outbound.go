package stream

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// smallRun is the largest estimated size, in bytes, of a run that uses the control connection.
// Smaller runs do not justify the cost of dialling.
const smallRun = 4 << 20

// Outbound is the source's side of a session. Call Begin, then Write or Follow, then End, and
// always call Close. Abort, Applied and Stats may be called concurrently; the other methods must be
// called from one goroutine.
//
// Any error ends the session. The error wraps one of the following:
//   - *wire.Refusal if the target refused or aborted the run
//   - ErrLost if the control connection broke
//   - wire.ErrBadStream if the target violated the protocol
//   - ErrStalled, ErrHung, ErrGoodbye or transfer.ErrBehind
//   - *NoTCPError, *NoUDPError or *RemovedError
//   - the cause of a cancelled context
//
// A broken data connection is replaced and causes no error.
type Outbound struct {
	*session
	endpoint  *Endpoint
	link      *link
	release   func() // releases link
	offer     wire.Offer
	pins      wire.Pins // those that have not been sent
	limits    []*rate.Limiter
	open      func(context.Context, transfer.Kind) (transfer.Conn, error) // dial, unless a test replaces it
	announced wire.Begin                                                  // the argument of Begin
	begun     bool                                                        // Begin was sent
	own       *transfer.Feed                                              // feed used by Write, or nil
	replies   chan wire.Frame                                             // Have and Committed frames
	granted   chan struct{}
	source    atomic.Pointer[transfer.Source] // nil before the first byte
	monitor   watchdog
	ending    atomic.Bool
	closing   sync.Once
}

// Offer opens a session to the target peer, dialling if necessary, and returns the target's answer.
// ctx applies to the whole session. The error wraps *wire.Refusal if the target refuses. If no
// connection can be made, it wraps *UnreachableError, *RemovedError, *wire.ProtocolError,
// certs.ErrNotMember or ErrClosed. For other errors see Outbound.
func (e *Endpoint) Offer(ctx context.Context, peer certs.ID, o wire.Offer) (*Outbound, wire.Have, error) {
	var out *Outbound
	var have wire.Have
	var morePins wire.Pins
	o.Pins, morePins = splitPins(o.Pins)
	err := o.Check()
	if err == nil {
		err = e.onSettled(ctx, peer, func(l *link) error {
			var err error
			out, have, err = e.offer(ctx, l, o, morePins)
			return err
		})
	}
	if err != nil {
		return nil, wire.Have{}, fmt.Errorf("offer %s to %s: %w", o.Share, peer.Short(), err)
	}
	return out, have, nil
}

func (e *Endpoint) offer(ctx context.Context, l *link, o wire.Offer, morePins wire.Pins) (*Outbound, wire.Have, error) {
	w, err := openFrameStream(ctx, l, wire.KindSession)
	if err != nil {
		return nil, wire.Have{}, err
	}
	out := &Outbound{
		session: newSession(ctx, l.peer, w), endpoint: e, link: l, release: l.hold(), offer: o, pins: morePins,
		replies: make(chan wire.Frame), granted: make(chan struct{}),
	}
	out.open = out.dial
	_, _ = rand.Read(out.offer.Token[:]) // never fails
	out.tasks.Go(out.listen)
	var have wire.Have
	if err = out.wire.send(out.offer); err == nil {
		have, err = reply[wire.Have](ctx, out)
	}
	if err != nil {
		out.fail(classify(l.peer, err))
		defer out.Close()
		return nil, wire.Have{}, out.cause()
	}
	return out, have, nil
}

// listen reads the control stream until the target's final message.
func (o *Outbound) listen() {
	for {
		f, err := o.wire.receive()
		if err != nil {
			o.broken(err)
			return
		}
		//exhaustive:ignore
		switch f.Kind {
		case wire.TypeProgress:
			o.progress(f)
		case wire.TypeMorePins:
			o.sendPins()
		case wire.TypeHave, wire.TypeCommitted:
			select {
			case o.replies <- f:
			case <-o.ctx.Done():
			}
		default:
			o.aborted(f)
		}
		if f.Kind == wire.TypeCommitted || o.ctx.Err() != nil {
			return
		}
	}
}

func (o *Outbound) progress(f wire.Frame) {
	p, err := wire.Parse[wire.Progress](f)
	if err == nil {
		err = o.acknowledged(p)
	}
	if err != nil {
		o.broken(err)
	}
}

// acknowledged processes a progress report. The target's first report is the permission to send.
func (o *Outbound) acknowledged(p wire.Progress) error {
	select {
	case <-o.granted:
	default:
		close(o.granted) // safe: only the listen goroutine closes it
	}
	s := o.source.Load()
	if s == nil {
		return nil // nothing was sent yet, so the report is only a heartbeat
	}
	if err := s.Acknowledge(p.Chunks); err != nil {
		return err
	}
	if why := o.monitor.stuck(time.Now(), p, s.Waits() || o.ending.Load()); why != nil {
		o.fail(why)
	}
	return nil
}

// reply waits for the target's next answer, which must be a T.
func reply[T wire.Message](ctx context.Context, o *Outbound) (T, error) {
	defer o.during(ctx)()
	select {
	case f := <-o.replies:
		m, err := wire.Parse[T](f)
		if err != nil {
			o.broken(err)
			return m, o.cause()
		}
		return m, nil
	case <-o.ctx.Done():
		var none T
		return none, o.cause()
	}
}

// Limit applies all the given bandwidth limits to the session; see transfer.NewLimit. It must be
// called before any data is sent.
func (o *Outbound) Limit(limits ...*rate.Limiter) { o.limits = limits }

// Begin announces the raw stream and waits until the target is ready for it. If b.Unchanged is set,
// Begin does not wait, and the next call must be End.
func (o *Outbound) Begin(ctx context.Context, b wire.Begin) error {
	if err := o.begin(ctx, b); err != nil {
		return fmt.Errorf("begin %s: %w", o.offer.Share, err)
	}
	return nil
}

func (o *Outbound) begin(ctx context.Context, b wire.Begin) error {
	if o.begun {
		return wire.ErrMisuse
	}
	if err := b.Check(); err != nil {
		return err
	}
	if o.link.tunnelled() && !isSmallRun(b) && o.endpoint.lanePolicy(o.peer) == transfer.QUIC {
		o.fail(&NoUDPError{Peer: o.peer})
	}
	if err := o.send(ctx, b); err != nil {
		return err
	}
	o.announced, o.begun = b, true
	if b.Unchanged {
		return nil
	}
	defer o.during(ctx)()
	select {
	case <-o.granted:
		return nil
	case <-o.ctx.Done():
		return o.cause()
	}
}

// isSmallRun reports whether the run's data should use the control connection.
func isSmallRun(b wire.Begin) bool { return b.EstimateBytes > 0 && b.EstimateBytes <= smallRun }

// Write sends part of the raw stream. It blocks while the target is behind. It does not retain p.
func (o *Outbound) Write(p []byte) (int, error) {
	n, err := 0, o.ownFeed()
	if err == nil {
		n, err = o.own.Write(p)
	}
	if err = o.reason(err); err != nil {
		return n, fmt.Errorf("send %s: %w", o.offer.Share, err)
	}
	return n, nil
}

// reason returns the cause that ended the session, if any, because err is then only a symptom.
// Otherwise it returns err.
func (o *Outbound) reason(err error) error {
	if cause := o.cause(); cause != nil {
		return cause
	}
	return err
}

// ownFeed creates a private feed, on first use, for a session that does not follow a shared one.
func (o *Outbound) ownFeed() error {
	if o.own != nil {
		return nil
	}
	f := transfer.NewFeed(o.endpoint.c.Log)
	if err := o.follow(f); err != nil {
		return err
	}
	o.own = f
	return nil
}

// Follow makes the session send the data written to f. Call it after Begin and before writing to f
// or to the session.
func (o *Outbound) Follow(f *transfer.Feed) error {
	if err := o.follow(f); err != nil {
		return fmt.Errorf("follow a feed with %s: %w", o.offer.Share, err)
	}
	return nil
}

func (o *Outbound) follow(f *transfer.Feed) error {
	select {
	case <-o.granted:
	default:
		return wire.ErrMisuse
	}
	if o.source.Load() != nil {
		return wire.ErrMisuse
	}
	s, err := transfer.Follow(o.ctx, f, transfer.Config{
		Dial: o.open, Fail: o.fail, Limits: o.limits, Wish: o.endpoint.lanePolicy(o.peer),
		Blocked: o.link.tunnelled(), Shared: isSmallRun(o.announced), RTT: o.link.conn.ConnectionStats().SmoothedRTT,
	})
	if err == nil {
		o.source.Store(s)
	}
	return err
}

// End ends the raw stream, or waits for the followed feed to end, and then waits for the target's
// commit, which is the only proof of success. It returns transfer.ErrBehind as soon as the feed
// drops the session. For an unchanged share it only waits for the commit.
func (o *Outbound) End(ctx context.Context) (wire.Committed, error) {
	c, err := o.finish(ctx)
	if err != nil {
		return wire.Committed{}, fmt.Errorf("commit %s: %w", o.offer.Share, err)
	}
	return c, nil
}

func (o *Outbound) finish(ctx context.Context) (wire.Committed, error) {
	if o.ending.Load() {
		return wire.Committed{}, wire.ErrMisuse
	}
	defer o.during(ctx)()
	if !o.announced.Unchanged {
		if err := o.flush(ctx); err != nil {
			return wire.Committed{}, err
		}
	}
	c, err := reply[wire.Committed](ctx, o)
	if err != nil {
		return wire.Committed{}, err
	}
	if c.Snapshot != o.announced.Snapshot {
		o.fail(fmt.Errorf("committed %s instead of %s: %w", c.Snapshot, o.announced.Snapshot, wire.ErrBadStream))
		return wire.Committed{}, o.cause()
	}
	o.finalSent.Store(true)
	o.wire.finish()
	return c, nil
}

// flush waits until all data has been sent, then sends the totals.
func (o *Outbound) flush(ctx context.Context) error {
	if o.source.Load() == nil {
		if err := o.ownFeed(); err != nil {
			return o.reason(err)
		}
	}
	if o.own != nil {
		if err := o.own.End(); err != nil {
			return o.reason(err)
		}
	}
	bytes, chunks, ok := o.source.Load().All()
	if !ok {
		return o.cause()
	}
	o.ending.Store(true)
	return o.send(ctx, wire.End{Bytes: bytes, Chunks: chunks})
}

// Abort tells the target to abandon the run for the given reason. It does nothing once the session
// has ended or the target has committed.
func (o *Outbound) Abort(code wire.RefusalCode, text string) {
	_ = o.sendFinal(wire.Abort{Code: code, Text: wire.Clip(text, wire.MaxText)}) // the target may be gone
	o.fail(ErrClosed)
}

// Close releases the session and waits for its goroutines. It aborts the run if neither side has
// ended it. Further calls do nothing.
func (o *Outbound) Close() {
	o.closing.Do(func() {
		a := abortFor(o.cause())
		o.Abort(a.Code, a.Text)
		o.wire.finish()
		o.tasks.Wait()
		if s := o.source.Load(); s != nil {
			s.Wait()
		}
		o.release()
	})
}

// AllSent reports whether the end of the stream has been announced to the target. From then on,
// only the target knows the outcome of the run.
func (o *Outbound) AllSent() bool { return o.ending.Load() }

// Applied returns the number of raw bytes that the target last reported as applied.
func (o *Outbound) Applied() int64 { return o.monitor.applied.Load() }

// Stats holds the transfer statistics of one side of a session. The Meta fields count bytes on the
// control stream. On a target, the fields that describe connections are zero.
type Stats struct {
	transfer.Stats
	MetaOutBytes int64
	MetaInBytes  int64
}

// Stats returns the transfer statistics so far.
func (o *Outbound) Stats() Stats {
	if s := o.source.Load(); s != nil {
		return o.withControlBytes(s.Stats())
	}
	return o.withControlBytes(transfer.Stats{})
}
