package stream

import (
	"context"
	"fmt"
	"net"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// OpenGossip opens a gossip stream to a member, dialling if necessary. The peer's Handler.Gossip
// receives the other end. The caller must close the stream; ctx applies only to opening it. The
// errors are those of Query, except *wire.Refusal.
func (e *Endpoint) OpenGossip(ctx context.Context, to certs.ID) (net.Conn, error) {
	var conn *rawConn
	err := e.onLink(ctx, to, func(l *link) (err error) {
		conn, err = openRawConn(ctx, l, wire.KindGossip)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("gossip with %s: %w", to.Short(), err)
	}
	return conn, nil
}
