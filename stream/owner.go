package stream

import (
	"context"
	"fmt"
	"net"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// OpenOwner is like OpenGossip, for a stream that the peer passes to Config.Owner. It proves only that a member
// opened it, so the owner runs TLS inside it.
func (e *Endpoint) OpenOwner(ctx context.Context, to certs.ID) (net.Conn, error) {
	var conn *rawConn
	err := e.onSettled(ctx, to, func(l *link) (err error) {
		conn, err = openRawConn(ctx, l, wire.KindOwner)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("call %s as its owner: %w", to.Short(), err)
	}
	return conn, nil
}

func (e *Endpoint) serveOwner(ctx context.Context, l *link, w *frameStream) error {
	return serveRawConn(ctx, l, w.stream, e.c.Owner)
}
