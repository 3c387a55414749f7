package stream

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// TLS alerts as QUIC transport errors, RFC 9001 section 4.8: 0x100 + alert.
const (
	badCertificate quic.TransportErrorCode = 0x100 + 42
	noProtocol     quic.TransportErrorCode = 0x100 + 120
)

// requestError converts the failure of a request to one of this package's errors. If ctx has ended,
// its cause takes precedence because it explains why the stream was cancelled.
func requestError(ctx context.Context, peer certs.ID, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return classify(peer, err)
}

// classify converts a connection or stream error to one of this package's errors. An error that
// does not come from quic-go means that the peer sent invalid data or ended the stream early.
func classify(peer certs.ID, err error) error {
	if why, removed := removal(err); removed {
		return &RemovedError{Peer: peer, Why: why}
	}
	app, ok := errors.AsType[*quic.ApplicationError](err)
	if ok && app.Remote && uint64(app.ErrorCode) == wire.CodeGoodbye {
		return ErrGoodbye
	}
	if s, ok := errors.AsType[*quic.StreamError](err); ok && s.Remote && uint64(s.ErrorCode) == wire.CodeProtocol {
		return &wire.ProtocolError{Ours: wire.Protocol()}
	}
	if isAnswer(err) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrLost, err)
}

// removal reports whether the peer rejected us as a non-member, and returns its reason.
func removal(err error) (why string, removed bool) {
	if app, ok := errors.AsType[*quic.ApplicationError](err); ok {
		return wire.Clip(app.ErrorMessage, wire.MaxWhy), app.Remote && uint64(app.ErrorCode) == wire.CodeRemoved
	}
	t, ok := errors.AsType[*quic.TransportError](err)
	return "", ok && t.Remote && t.ErrorCode == badCertificate
}

// isAnswer reports whether err results from the peer's reply rather than from a broken connection.
func isAnswer(err error) bool {
	_, foreign := errors.AsType[*wire.ProtocolError](err)
	return foreign || isRefusal(err) || errors.Is(err, wire.ErrBadStream)
}

func isRefusal(err error) bool {
	_, ok := errors.AsType[*wire.Refusal](err)
	return ok
}

// whyClosed is the reason when a daemon answers, but has no open invite, no guests or no gateway.
const whyClosed = "refused: not open for this"

// dialFailure returns a short description of a dial error.
func dialFailure(err error) string {
	var transport *quic.TransportError
	var mismatch *certs.MismatchError
	switch {
	case errors.Is(err, context.DeadlineExceeded), isTimeout(err):
		return "timeout " + handshakeTimeout.String()
	case errors.As(err, &mismatch):
		return "answered by appliance " + mismatch.Shown.Short()
	case errors.Is(err, syscall.ECONNREFUSED):
		return "refused"
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return "no route"
	case strings.Contains(err.Error(), "tls: no application protocol"): // crypto/tls does not export a received alert
		return whyClosed
	case !errors.As(err, &transport):
		return err.Error()
	case transport.ErrorCode == quic.ConnectionRefused:
		return "refused"
	case transport.Remote && transport.ErrorCode == noProtocol:
		return whyClosed
	default:
		return err.Error()
	}
}

func isTimeout(err error) bool {
	_, handshake := errors.AsType[*quic.HandshakeTimeoutError](err)
	_, idle := errors.AsType[*quic.IdleTimeoutError](err)
	return handshake || idle
}
