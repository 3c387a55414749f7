package stream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// Inbound is the target's side of a session. Handler.Receive calls its methods in this order:
//
//	Pins → Have → Begin → Go → Read… → Commit
//	Pins → Have → Begin → Commit                 if the share is unchanged
//
// Refuse may replace any step. Progress, Refuse and Stats may be called concurrently; the other
// methods must be called from one goroutine. Any error ends the session. The errors are those of
// Outbound, but wire.ErrBadStream means that the source violated the protocol.
type Inbound struct {
	*session
	name       string
	offer      wire.Offer
	chunks     *transfer.Target
	open       atomic.Bool  // Go was called, so data connections are accepted
	lanes      atomic.Int64 // number of open data connections
	pins       chan wire.Pins
	begun      chan wire.Begin
	announced  wire.Begin    // the result of Begin
	ready      bool          // Begin has returned
	listenDone chan struct{} // closed when listen returns
	rest       []byte        // unread part of the current chunk
	readErr    error         // sticky; io.EOF once the totals are verified
	applied    atomic.Int64
	checked    atomic.Int64
	refused    atomic.Bool // Refuse was called, so further data is useless
}

// finalAckTimeout is how long to wait for the peer to close its side after our final message.
const finalAckTimeout = 5 * time.Second

// serveSession serves one run as its target.
func (e *Endpoint) serveSession(ctx context.Context, l *link, w *frameStream) error {
	o, err := next[wire.Offer](w)
	if err != nil {
		return err
	}
	_ = w.stream.SetReadDeadline(time.Time{}) // cannot fail
	in := &Inbound{
		session: newSession(ctx, l.peer, w), name: l.greeted.Load().Name, offer: o, chunks: transfer.NewTarget(&e.blocks),
		pins: make(chan wire.Pins, 1), begun: make(chan wire.Begin, 1), listenDone: make(chan struct{}),
	}
	defer in.chunks.Close()
	key := sessionKey{l.peer, o.Token}
	if _, used := e.sessions.LoadOrStore(key, in); used {
		in.fail(ErrClosed)
		return fmt.Errorf("session token used twice: %w", wire.ErrBadStream)
	}
	defer e.sessions.Delete(key)
	in.tasks.Go(in.listen)
	e.c.Handler.Receive(in.ctx, in) //nolint:contextcheck // in.ctx derives from ctx
	in.settle()
	return nil
}

// next reads the next frame and parses it as a T.
func next[T wire.Message](w *frameStream) (T, error) {
	f, err := w.receive()
	if err != nil {
		var none T
		return none, wire.NoEOF(err)
	}
	return wire.Parse[T](f)
}

// listen reads the control stream until the source closes it or the session ends.
func (in *Inbound) listen() {
	defer close(in.listenDone)
	for {
		f, err := in.wire.receive()
		if err != nil {
			cleanEnd := err == io.EOF && in.finalSent.Load() //nolint:errorlint // receive returns io.EOF itself
			if !cleanEnd || in.refused.Load() {
				in.broken(err)
			}
			return
		}
		if err := in.handleFrame(f); err != nil {
			in.reject(err)
		}
		if in.cause() != nil {
			return
		}
	}
}

// handleFrame processes one frame from the source.
func (in *Inbound) handleFrame(f wire.Frame) error {
	//exhaustive:ignore
	switch f.Kind {
	case wire.TypeBegin:
		b, err := wire.Parse[wire.Begin](f)
		if err != nil {
			return err
		}
		select {
		case in.begun <- b:
			return nil
		default:
			return fmt.Errorf("second begin: %w", wire.ErrBadStream)
		}
	case wire.TypePins:
		return in.receivePins(f)
	case wire.TypeEnd:
		e, err := wire.Parse[wire.End](f)
		if err != nil {
			return err
		}
		return in.chunks.End(e.Bytes, e.Chunks)
	default:
		in.aborted(f)
		return nil
	}
}

// Peer returns the source.
func (in *Inbound) Peer() certs.ID { return in.peer }

// PeerName returns the name that the source reported. The name is untrusted.
func (in *Inbound) PeerName() string { return in.name }

// Offer returns the source's offer. It is untrusted: only its lengths have been checked.
func (in *Inbound) Offer() wire.Offer { return in.offer }

// Have answers the offer.
func (in *Inbound) Have(ctx context.Context, h wire.Have) error {
	if err := h.Check(); err != nil {
		return fmt.Errorf("answer offer: %w", err)
	}
	if err := in.send(ctx, h); err != nil {
		return fmt.Errorf("answer offer: %w", err)
	}
	return nil
}

// Begin waits until the source announces its stream.
func (in *Inbound) Begin(ctx context.Context) (wire.Begin, error) {
	defer in.during(ctx)()
	select {
	case b := <-in.begun:
		in.announced, in.ready = b, true
		return b, nil
	case <-in.ctx.Done():
		return wire.Begin{}, fmt.Errorf("wait for begin: %w", in.cause())
	}
}

// Go allows the source to send data and starts reporting progress to it.
func (in *Inbound) Go(ctx context.Context) error {
	if !in.ready || in.open.Swap(true) {
		return fmt.Errorf("go: %w", wire.ErrMisuse)
	}
	if err := in.send(ctx, wire.Progress{}); err != nil {
		return fmt.Errorf("go: %w", err)
	}
	in.tasks.Go(in.report)
	return nil
}

// feed reads chunks from an admitted data connection until it ends. Invalid data ends the session.
// A broken connection does not, because the source resends the lost chunks on another one.
func (in *Inbound) feed(r io.Reader, cut func()) {
	defer in.lanes.Add(-1)
	defer context.AfterFunc(in.ctx, cut)()
	err := in.chunks.Receive(r)
	cut() // no effect if the connection has ended
	switch {
	case errors.Is(err, wire.ErrBadStream):
		in.reject(err)
	case in.refused.Load():
		in.failAfterGrace(io.ErrUnexpectedEOF) // the source has seen the refusal
	}
}

// reject immediately refuses the run because the source sent invalid data.
func (in *Inbound) reject(err error) {
	refusal := wire.Refusal{Code: wire.BadStream, Text: wire.Clip(err.Error(), wire.MaxText)}
	_ = in.sendFinal(refusal) // the source may be gone
	in.fail(err)
}

// Read reads the raw stream. It returns io.EOF only after the source has ended the stream and its
// byte and chunk totals match the data received.
func (in *Inbound) Read(p []byte) (int, error) {
	for len(in.rest) == 0 && in.readErr == nil {
		in.readErr = in.refill()
	}
	if in.readErr != nil {
		return 0, in.readErr
	}
	n := copy(p, in.rest)
	in.rest = in.rest[n:]
	return n, nil
}

func (in *Inbound) refill() (err error) {
	in.rest, err = in.chunks.Next(in.ctx.Done())
	switch {
	case err == nil || err == io.EOF: //nolint:errorlint // Next returns io.EOF itself
		return err
	case in.cause() != nil:
		err = in.cause()
	default:
		in.reject(err)
	}
	return fmt.Errorf("read stream: %w", err)
}

// Progress records how many bytes of the raw stream have been applied. It is cheap to call. The
// value is sent to the source within a second.
func (in *Inbound) Progress(applied int64) { in.applied.Store(applied) }

// Checking records how many bytes have been read back after the stream, so that the source does not take a long
// check for a hang. It is safe for concurrent use.
func (in *Inbound) Checking(bytes int64) { in.checked.Store(bytes) }

// Applied returns the value last passed to Progress.
func (in *Inbound) Applied() int64 { return in.applied.Load() }

// Commit tells the source that the snapshot is durable and visible. Call it after Read has returned
// io.EOF, or after Begin if the share is unchanged. A zero c.Snapshot defaults to the snapshot from
// Begin. After an error, the source may have missed the commit; it finds out with its next offer.
func (in *Inbound) Commit(ctx context.Context, c wire.Committed) error {
	if in.readErr != io.EOF && !in.announced.Unchanged { //nolint:errorlint // refill sets io.EOF itself
		return fmt.Errorf("commit: %w", wire.ErrMisuse)
	}
	defer in.during(ctx)()
	c.Unchanged = in.announced.Unchanged
	if c.Snapshot.IsZero() {
		c.Snapshot = in.announced.Snapshot
	}
	if err := in.sendFinal(in.progress(), c); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	return nil
}

// Refuse ends the session with a reason. It works even after the context or the session has failed
// locally. It fails if either side has already sent its final message.
func (in *Inbound) Refuse(_ context.Context, no wire.Refusal) error {
	in.refused.Store(true)
	if err := in.sendFinal(no.Bounded()); err != nil {
		return fmt.Errorf("refuse: %w", err)
	}
	return nil
}

// settle ends the session after Handler.Receive returns. It sends an abort if no final message was
// sent, then waits up to finalAckTimeout for the source to close the stream.
func (in *Inbound) settle() {
	_ = in.sendFinal(abortFor(in.cause())) // usually fails because a final message was already sent
	select {
	case <-in.listenDone:
	case <-in.ctx.Done():
	case <-time.After(finalAckTimeout):
	}
	in.fail(ErrClosed)
	in.tasks.Wait()
}

// Stats returns the transfer statistics so far.
func (in *Inbound) Stats() Stats {
	return in.withControlBytes(transfer.Stats{RawBytes: in.chunks.RawBytes(), DataBytes: in.progress().Bytes})
}

// reportEvery is the interval between progress reports, which are sent even if nothing has changed.
const reportEvery = time.Second

// report sends progress reports to the source until the session ends.
func (in *Inbound) report() {
	tick := time.NewTicker(reportEvery)
	defer tick.Stop()
	for !in.finalSent.Load() {
		select {
		case <-in.ctx.Done():
			return
		case <-tick.C:
		case <-in.chunks.Taken:
		}
		if err := in.wire.send(in.progress()); err != nil && !in.finalSent.Load() {
			in.failAfterGrace(err)
		}
	}
}

func (in *Inbound) progress() wire.Progress {
	taken, starved, received := in.chunks.State()
	return wire.Progress{Applied: in.applied.Load(), Chunks: taken, Starved: starved, Bytes: received, Checked: in.checked.Load()}
}
