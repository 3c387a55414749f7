package stream

import (
	"context"
	"errors"
	"io"

	"github.com/quic-go/quic-go"

	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// dial opens a data connection, authenticates the peer and writes the lane header.
func (o *Outbound) dial(ctx context.Context, kind transfer.Kind) (transfer.Conn, error) {
	if isSmallRun(o.announced) {
		return shareLink(ctx, o.link, o.offer.Token)
	}
	if kind == transfer.TCP {
		t, err := o.endpoint.openTCPLane(ctx, o.link, o.offer.Token)
		if err == nil {
			return t, nil
		}
		if o.link.tunnelled() && !o.link.dialled {
			return shareLink(ctx, o.link, o.offer.Token) // the peer is reachable only through its own tunnel
		}
		return nil, err
	}
	data, err := o.endpoint.dialData(ctx, o.link)
	if err != nil {
		return nil, err
	}
	c, err := openQUICLane(ctx, data, wire.LaneHeader(o.offer.Token))
	if err != nil {
		data.close(wire.CodeNone, "no lane")
		return nil, err
	}
	c.own = true
	return c, nil
}

// shareLink opens a lane as a stream on the control connection.
func shareLink(ctx context.Context, l *link, token wire.Bytes16) (transfer.Conn, error) {
	c, err := openQUICLane(ctx, l, wire.LaneHeader(token))
	if err != nil {
		return nil, err
	}
	return c, nil
}

// quicLane sends chunks on a QUIC stream, over a dedicated connection or the control connection.
type quicLane struct {
	sendStream
	link *link
	own  bool // link is dedicated to this lane
}

// sendStream is the write side of a QUIC stream.
type sendStream interface {
	io.WriteCloser
	CancelWrite(code quic.StreamErrorCode)
}

func openQUICLane(ctx context.Context, l *link, header []byte) (*quicLane, error) {
	s, err := l.conn.OpenUniStreamSync(ctx)
	if err != nil {
		return nil, err
	}
	c := &quicLane{sendStream: s, link: l}
	if _, err := s.Write(header); err != nil {
		c.Cut()
		return nil, err
	}
	return c, nil
}

func (c *quicLane) Kind() transfer.Kind   { return transfer.QUIC }
func (c *quicLane) Gone() <-chan struct{} { return c.link.done() }

func (c *quicLane) Cut() {
	c.CancelWrite(quic.StreamErrorCode(wire.CodeFailed)) // no effect on a finished stream
	if c.own {
		c.link.close(wire.CodeNone, "session over")
	}
}

func (c *quicLane) Line() transfer.Line {
	s := c.link.conn.ConnectionStats()
	return transfer.Line{
		Bytes: int64(s.BytesSent), Packets: int64(s.PacketsSent), Lost: int64(s.PacketsLost),
		RTT: s.SmoothedRTT, LeastRTT: s.MinRTT, Congestion: "reno",
	}
}

// tcpLane is a data connection over TCP.
type tcpLane struct {
	*tcpConn
	leave func() // unregisters the connection
	ended chan struct{}
}

// openTCPLane opens a TCP data connection to the peer of l.
func (e *Endpoint) openTCPLane(ctx context.Context, l *link, token wire.Bytes16) (*tcpLane, error) {
	c, err := e.dialTCPConn(ctx, l, wire.LaneHeader(token))
	if u, ok := errors.AsType[*UnreachableError](err); ok && len(u.Tried) > 0 {
		return nil, &NoTCPError{Peer: l.peer, Addr: u.Tried[0].Addr, Why: u.Tried[0].Why}
	}
	if err != nil {
		return nil, err
	}
	t := e.newTCPLane(c)
	e.tasks.start(t.listen) // fails only during shutdown
	return t, nil
}

func (e *Endpoint) newTCPLane(c *tcpConn) *tcpLane {
	return &tcpLane{tcpConn: c, leave: func() { e.tcpConns.remove(c) }, ended: make(chan struct{})}
}

// listen detects the end of the connection, which an idle lane would otherwise miss. The target
// never writes to a lane, so Read blocks until then.
func (t *tcpLane) listen() {
	_, _ = t.Read(make([]byte, 1))
	close(t.ended)
}

func (t *tcpLane) Gone() <-chan struct{} { return t.ended }
func (t *tcpLane) Kind() transfer.Kind   { return transfer.TCP }
func (t *tcpLane) Line() transfer.Line   { return tcpLine(t.raw) }

func (t *tcpLane) Cut() {
	t.cut()
	t.leave()
}
