package stream

import (
	"context"
	"time"

	"btrmesh/certs"
)

// DialBackAfter is the age at which DialBack can replace a connection. Earlier, the two would count as
// simultaneous dials.
const DialBackAfter = simultaneousDialWindow + 2*time.Second

// DialBack replaces the control connection that peer dialled with one to any of addresses. Runs on the
// old connection finish there, and on error it stays in use.
//
// A QUIC connection survives a change of the dialler's address only, so the side behind a NAT should dial.
func (e *Endpoint) DialBack(ctx context.Context, peer certs.ID, addresses []string) error {
	l, err := e.dialAddresses(ctx, peer, addresses)
	if err != nil {
		return err
	}
	return e.adopt(ctx, l)
}

// DialAt connects to peer at addresses that Config.Addresses does not know, over UDP or else TCP. Anyone may have supplied them:
// the handshake proves the peer's key, and a failure leaves no trace in the errors or timing of other dials.
func (e *Endpoint) DialAt(ctx context.Context, peer certs.ID, addresses []string) error {
	l, err := e.dialEither(ctx, peer, func(certs.ID) []string { return addresses })
	if err != nil {
		e.reportRefusal(err)
		return err
	}
	return e.adopt(ctx, l)
}

// adopt registers and serves a control connection that no caller waits for.
func (e *Endpoint) adopt(ctx context.Context, l *link) error {
	if err := e.admit(l); err != nil {
		return err
	}
	if !e.tasks.start(func() { e.serve(context.WithoutCancel(ctx), l) }) {
		e.conns.remove(l)
		return ErrClosed
	}
	e.connected(l)
	return nil
}
