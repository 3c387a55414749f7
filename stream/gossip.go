package stream

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// gossipConn adapts a gossip stream to net.Conn. Everything after the two-byte stream header is payload.
type gossipConn struct {
	*quic.Stream
	link *link
	free func() // releases the link; idempotent
}

func newGossipConn(l *link, s *quic.Stream) *gossipConn {
	return &gossipConn{Stream: s, link: l, free: sync.OnceFunc(l.hold())}
}

// LocalAddr returns the local address of the connection.
func (c *gossipConn) LocalAddr() net.Addr { return c.link.conn.LocalAddr() }

// RemoteAddr returns the peer's address on the connection.
func (c *gossipConn) RemoteAddr() net.Addr { return c.link.conn.RemoteAddr() }

// Close closes both directions. Data already written is still delivered. The read side must be
// cancelled too, or the stream would count as open forever.
func (c *gossipConn) Close() error {
	c.CancelRead(quic.StreamErrorCode(wire.CodeNone))
	err := c.Stream.Close()
	c.free()
	return err
}

// OpenGossip opens a gossip stream to a member, dialling if necessary. The peer's Handler.Gossip
// receives the other end. The caller must close the stream; ctx applies only to opening it. The
// errors are those of Query, except *wire.Refusal.
func (e *Endpoint) OpenGossip(ctx context.Context, to certs.ID) (net.Conn, error) {
	var conn *gossipConn
	err := e.onLink(ctx, to, func(l *link) error {
		s, err := l.conn.OpenStreamSync(ctx)
		if err != nil {
			return requestError(ctx, to, err)
		}
		conn = newGossipConn(l, s)
		if _, err := s.Write([]byte{wire.StreamMark, byte(wire.KindGossip)}); err != nil {
			_ = conn.Close() // already broken
			return requestError(ctx, to, err)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("gossip with %s: %w", to.Short(), err)
	}
	return conn, nil
}

// serveGossip hands the stream to the Handler.
func (e *Endpoint) serveGossip(ctx context.Context, l *link, s *quic.Stream) error {
	_ = s.SetReadDeadline(time.Time{}) // cannot fail
	conn := newGossipConn(l, s)
	e.c.Handler.Gossip(ctx, l.peer, conn)
	return conn.Close()
}
