package stream

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// rawConn adapts a stream without frames to net.Conn. Everything after the two-byte stream header is payload.
type rawConn struct {
	*quic.Stream
	link *link
	free func() // releases the link; idempotent
}

func newRawConn(l *link, s *quic.Stream) *rawConn {
	return &rawConn{Stream: s, link: l, free: sync.OnceFunc(l.hold())}
}

// LocalAddr returns the local address of the connection.
func (c *rawConn) LocalAddr() net.Addr { return c.link.conn.LocalAddr() }

// RemoteAddr returns the peer's address on the connection.
func (c *rawConn) RemoteAddr() net.Addr { return c.link.conn.RemoteAddr() }

// Close closes both directions. Data already written is still delivered. The read side must be
// cancelled too, or the stream would count as open forever.
func (c *rawConn) Close() error {
	c.CancelRead(quic.StreamErrorCode(wire.CodeNone))
	err := c.Stream.Close()
	c.free()
	return err
}

// openRawConn opens a stream of the given kind on l.
func openRawConn(ctx context.Context, l *link, kind wire.StreamKind) (*rawConn, error) {
	s, err := l.conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, requestError(ctx, l.peer, err)
	}
	conn := newRawConn(l, s)
	if _, err := s.Write([]byte{wire.StreamMark, byte(kind)}); err != nil {
		_ = conn.Close() // already broken
		return nil, requestError(ctx, l.peer, err)
	}
	return conn, nil
}

// serveRawConn hands an accepted stream to serve, and then closes it.
func serveRawConn(ctx context.Context, l *link, s *quic.Stream, serve func(context.Context, certs.ID, net.Conn)) error {
	_ = s.SetReadDeadline(time.Time{}) // cannot fail
	conn := newRawConn(l, s)
	serve(ctx, l.peer, conn)
	return conn.Close()
}
