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
