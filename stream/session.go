package stream

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// session holds the control stream and the error state of a run, for either side. The first failure
// ends the session, and all later calls return it.
type session struct {
	ctx       context.Context //nolint:containedctx // cancelled when the session ends
	fail      context.CancelCauseFunc
	wire      *frameStream
	peer      certs.ID
	finalSent atomic.Bool // either side has sent its final message

	tasks sync.WaitGroup
}

// newSession binds a session to ctx.
func newSession(ctx context.Context, peer certs.ID, w *frameStream) *session {
	ctx, cancel := context.WithCancelCause(ctx)
	context.AfterFunc(ctx, func() {
		w.stream.CancelRead(quic.StreamErrorCode(wire.CodeFailed))
		_ = w.stream.SetWriteDeadline(time.Now().Add(closeGrace)) // cannot fail
	})
	return &session{ctx: ctx, fail: cancel, wire: w, peer: peer}
}

// cause returns the reason the session ended, or nil if it is active.
func (s *session) cause() error { return context.Cause(s.ctx) }

// withControlBytes combines data with the byte counts of the control stream.
func (s *session) withControlBytes(data transfer.Stats) Stats {
	return Stats{Stats: data, MetaOutBytes: s.wire.out.Load(), MetaInBytes: s.wire.in.Load()}
}

// during ends the session if ctx is cancelled before release is called.
func (s *session) during(ctx context.Context) (release func() bool) {
	return context.AfterFunc(ctx, func() { s.fail(context.Cause(ctx)) })
}

// send sends m; a failure ends the session.
func (s *session) send(ctx context.Context, m wire.Message) error {
	defer s.during(ctx)()
	if err := s.cause(); err != nil {
		return err
	}
	if err := s.wire.send(m); err != nil {
		s.fail(classify(s.peer, err))
		return s.cause()
	}
	return nil
}

// broken ends the session with an error from reading the control stream.
func (s *session) broken(err error) { s.fail(classify(s.peer, wire.NoEOF(err))) }

// failAfterGrace ends the session because the peer has stopped reading. It first waits briefly for
// the peer's final message, which would give a better reason than err.
func (s *session) failAfterGrace(err error) {
	select {
	case <-s.ctx.Done():
	case <-time.After(closeGrace):
		s.fail(classify(s.peer, err))
	}
}

// aborted ends the session with the abort or refusal in f. Any other frame is a protocol violation.
func (s *session) aborted(f wire.Frame) {
	err := fmt.Errorf("unexpected frame type %d: %w", f.Kind, wire.ErrBadStream)
	//exhaustive:ignore
	switch f.Kind {
	case wire.TypeAbort:
		var a wire.Abort
		if a, err = wire.Parse[wire.Abort](f); err == nil {
			err = &wire.Refusal{Code: a.Code, Text: a.Text}
		}
	case wire.TypeRefused:
		var r wire.Refusal
		if r, err = wire.Parse[wire.Refusal](f); err == nil {
			err = &r
		}
	}
	if isRefusal(err) {
		s.finalSent.Store(true)
	}
	s.broken(err)
}

// sendFinal sends messages and closes the write side of the control stream. It fails without
// sending if either side has already sent its final message.
func (s *session) sendFinal(messages ...wire.Message) error {
	if s.finalSent.Swap(true) {
		if err := s.cause(); err != nil {
			return err
		}
		return wire.ErrMisuse
	}
	defer s.wire.finish()
	_ = s.wire.stream.SetWriteDeadline(time.Now().Add(closeGrace)) // cannot fail
	if err := s.wire.send(messages...); err != nil {
		s.fail(classify(s.peer, err))
		return s.cause()
	}
	return nil
}

// abortFor returns the abort message that reports cause to the peer.
func abortFor(cause error) wire.Abort {
	code := wire.Internal
	switch {
	case errors.Is(cause, wire.ErrBadStream):
		code = wire.BadStream
	case errors.Is(cause, context.Canceled), errors.Is(cause, context.DeadlineExceeded):
		code = wire.Cancelled
	case errors.Is(cause, ErrStalled):
		code = wire.IO
	}
	text := "the session was closed"
	if cause != nil {
		text = cause.Error()
	}
	return wire.Abort{Code: code, Text: wire.Clip(text, wire.MaxText)}
}

// sessionKey names the session that a data connection belongs to.
type sessionKey struct {
	peer  certs.ID
	token wire.Bytes16
}
