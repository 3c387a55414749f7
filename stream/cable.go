package stream

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync/atomic"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// A cable is one TLS connection over TCP with a member, for a lane or a tunnel:
//
//	dialler   handshake, laneHeader, sinkHeader or tunnelHeader
//	accepter  u8 code of code.go: CodeNone, or why it will not have it
//	dialler   chunks, or what is to be thrown away
//	accepter  a frame, after a sink
//	both      packets, in a tunnel (tunnel.go)
//
// Nothing is read of who is no member, and nothing before the handshake is
// complete.
type cable struct {
	*tls.Conn
	bulk    *bulk    // below it
	raw     net.Conn // below that
	peer    certs.ID
	dialled bool        // by us
	tunnel  atomic.Bool // ends with the connection in it, not before its last word
}

// Write sends p by few system calls.
func (c *cable) Write(p []byte) (int, error) {
	c.bulk.hold()
	n, err := c.Conn.Write(p)
	return n, cmp.Or(err, c.bulk.flush())
}

func (c *cable) with() (peer certs.ID, dialled bool) { return c.peer, c.dialled }

// close cuts c, unless it is a tunnel: that ends with the connection in it.
func (c *cable) close(uint64, string) {
	if !c.tunnel.Load() {
		c.cut()
	}
}

// cut breaks the connection at once: what was not delivered is lost, and no
// call on it blocks any longer. It is safe for use from any goroutine.
func (c *cable) cut() { abandon(c.raw) }

// abandon closes conn without waiting for what is in the socket.
func abandon(conn net.Conn) {
	if tcp, ok := conn.(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(0) // fails only on a closed one
	}
	_ = conn.Close() // its error has no consequence
}

// errNoTCP means that this appliance has no TCP port, and does not dial one.
var errNoTCP = errors.New("tcp is off here")

// dialCable connects to the peer of l over TCP, says what for, and waits for
// its word. The error is *UnreachableError with what was tried, *RemovedError,
// *certs.MismatchError, errNoSession or the end of ctx.
func (e *Endpoint) dialCable(ctx context.Context, l *link, header []byte) (*cable, error) {
	if e.c.TCP == nil {
		return nil, errNoTCP
	}
	c, err := race(ctx, l.peer, e.ways(l), func(ctx context.Context, addr netip.AddrPort) (*cable, error) {
		return e.tryCable(ctx, l.peer, addr, header)
	}, (*cable).cut)
	if err != nil {
		return nil, err
	}
	if err := e.admitCable(c); err != nil {
		return nil, err
	}
	return c, nil
}

// ways are where to try TCP: the address of the mesh connection, whose port is
// the one the peer listens on unless there is a NAT between, and the known ones
// of the same host. That of a tunnel the peer has dialled is nowhere it listens.
func (e *Endpoint) ways(l *link) []string {
	if l.tunnelled() && !l.dialled {
		return e.c.Addresses(l.peer)
	}
	at := addrPort(l.conn.RemoteAddr())
	ways := []string{at.String()}
	for _, text := range e.c.Addresses(l.peer) {
		if a, err := netip.ParseAddrPort(text); err == nil && a.Addr().Unmap() == at.Addr() && a.Port() != at.Port() {
			ways = append(ways, text)
		}
	}
	return ways
}

func (e *Endpoint) tryCable(ctx context.Context, peer certs.ID, addr netip.AddrPort, header []byte) (*cable, error) {
	raw, err := e.dialTCP(ctx, addr.String())
	if err != nil {
		return nil, err
	}
	c := newCable(raw, peer, true)
	defer context.AfterFunc(ctx, c.cut)()
	c.Conn = tls.Client(c.bulk, e.c.Identity.LaneClient(peer, e.c.Member))
	err = c.HandshakeContext(ctx)
	if err == nil {
		err = c.introduce(header)
	}
	if err != nil {
		c.cut()
		return nil, err
	}
	return c, nil
}

func (e *Endpoint) dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	if e.c.DialTCP != nil {
		return e.c.DialTCP(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func newCable(raw net.Conn, peer certs.ID, dialled bool) *cable {
	tune(raw)
	return &cable{bulk: newBulk(raw), raw: raw, peer: peer, dialled: dialled}
}

// introduce sends header and reads the answer: only that proves that the peer
// takes us for a member, as the client of TLS 1.3 finishes first.
func (c *cable) introduce(header []byte) error {
	if _, err := c.Write(header); err != nil {
		return err
	}
	var code [1]byte
	if _, err := io.ReadFull(c, code[:]); err != nil {
		return wire.NoEOF(err)
	}
	return answerOf(c.peer, uint64(code[0]))
}

// answerOf says what the first byte of the accepter means.
func answerOf(peer certs.ID, code uint64) error {
	switch code {
	case wire.CodeNone:
		return nil
	case wire.CodeRemoved:
		return &RemovedError{Peer: peer}
	case wire.CodeUnknown:
		return errNoSession
	case wire.CodeCrowded:
		return &wire.Refusal{Code: wire.Busy, Text: "too many connections of this appliance"}
	case wire.CodeGoodbye:
		return ErrGoodbye
	case wire.CodeProtocol:
		return errHeaderRejected
	default:
		return fmt.Errorf("refused with code %d", code)
	}
}

// admitCable enters c where Disconnect finds it, and asks for membership again.
func (e *Endpoint) admitCable(c *cable) error {
	if err := e.cables.add(c); err != nil {
		c.cut()
		return err
	}
	if !e.c.Member(c.peer) {
		e.cables.remove(c)
		c.cut()
		return certs.ErrNotMember
	}
	return nil
}
