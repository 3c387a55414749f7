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
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// tcpConn is a TLS connection over TCP, direct or through a gateway. For a member it carries a lane, a sink, a tunnel
// or the addresses for a punch:
//
//	dialler   handshake, then wire.LaneHeader, sinkHeader, tunnelHeader or punchHeader
//	acceptor  u8 status: wire.CodeNone, or the reason for refusing
//	dialler   chunks (lane) or data to discard (sink)
//	acceptor  one frame (sink only)
//	both      packets (tunnel only, see tunnel.go)
//
// No application data is read until the handshake has shown that the peer is a member, or has selected one of the
// protocols for non-members.
type tcpConn struct {
	*tls.Conn
	buffered *bufferedConn // underlies Conn
	raw      net.Conn      // the socket
	peer     certs.ID
	via      certs.ID    // the gateway that carries the connection; zero if it is direct
	dialled  bool        // this side dialled
	tunnel   atomic.Bool // carries a tunnel; see close
}

// Write sends p, batching TLS records to save system calls.
func (c *tcpConn) Write(p []byte) (int, error) {
	c.buffered.hold()
	n, err := c.Conn.Write(p)
	return n, cmp.Or(err, c.buffered.flush())
}

func (c *tcpConn) peerAndDirection() (peer certs.ID, dialled bool) { return c.peer, c.dialled }

// close aborts c unless it carries a tunnel. A tunnel ends with the QUIC connection inside it,
// which must first deliver its close reason.
func (c *tcpConn) close(uint64, string) {
	if !c.tunnel.Load() {
		c.cut()
	}
}

// cut aborts the connection, discarding undelivered data and unblocking pending calls. It may be
// called from any goroutine.
func (c *tcpConn) cut() { abandon(c.raw) }

// abandon closes conn and discards unsent data.
func abandon(conn net.Conn) {
	if tcp, ok := conn.(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(0) // fails only if already closed
	}
	_ = conn.Close() // the caller cannot act on an error
}

// errNoTCP means that this appliance neither accepts nor dials TCP connections.
var errNoTCP = errors.New("tcp is disabled on this appliance")

// dialTCPConn connects to the peer of l, sends header and waits for the peer to accept it. The
// error is *UnreachableError, *RemovedError, *certs.MismatchError, errNoSession or the cause of
// ctx.
func (e *Endpoint) dialTCPConn(ctx context.Context, l *link, header []byte) (*tcpConn, error) {
	if e.c.TCP == nil {
		return nil, errNoTCP
	}
	c, err := e.dialTCPBeside(ctx, l, header)
	if err != nil {
		return nil, err
	}
	if err := e.admitTCPConn(c); err != nil {
		return nil, err
	}
	return c, nil
}

// dialTCPBeside takes the same path as l. TCP cannot follow a punched one, and a gateway replaces it only by choice.
func (e *Endpoint) dialTCPBeside(ctx context.Context, l *link, header []byte) (*tcpConn, error) {
	switch {
	case !l.via.IsZero(), l.punched && e.lanePolicy(l.peer) == transfer.TCP:
		return e.callMember(ctx, l.peer, l.via, header)
	case l.punched:
		return nil, &UnreachableError{Peer: l.peer, Tried: []Attempt{{Addr: l.conn.RemoteAddr().String(), Why: "is behind NAT"}}}
	}
	return race(ctx, l.peer, e.tcpAddrs(l), func(ctx context.Context, addr netip.AddrPort) (*tcpConn, error) {
		return e.tryTCPConn(ctx, l.peer, addr, header)
	}, (*tcpConn).cut)
}

// tcpAddrs returns the TCP addresses to try for the peer of l. The first is the remote address of
// l, which is the listening address unless a NAT intervenes. Known addresses on the same host
// follow. An accepted tunnel comes from an ephemeral port, so in that case only the known addresses
// are used.
func (e *Endpoint) tcpAddrs(l *link) []string {
	if l.tunnelled() && !l.dialled {
		return e.c.Addresses(l.peer)
	}
	at := addrPort(l.conn.RemoteAddr())
	tcpAddrs := []string{at.String()}
	for _, text := range e.c.Addresses(l.peer) {
		if a, err := netip.ParseAddrPort(text); err == nil && a.Addr().Unmap() == at.Addr() && a.Port() != at.Port() {
			tcpAddrs = append(tcpAddrs, text)
		}
	}
	return tcpAddrs
}

func (e *Endpoint) tryTCPConn(ctx context.Context, peer certs.ID, addr netip.AddrPort, header []byte) (*tcpConn, error) {
	raw, err := e.dialTCP(ctx, addr.String())
	if err != nil {
		return nil, err
	}
	return e.openToMember(ctx, newTCPConn(raw, certs.ID{}, true), peer, header)
}

// openToMember authenticates peer on c and waits until it accepts header. It cuts c on failure.
func (e *Endpoint) openToMember(ctx context.Context, c *tcpConn, peer certs.ID, header []byte) (*tcpConn, error) {
	c.buffered.allocate()
	if err := c.clientHandshake(ctx, e.c.Identity.LaneClient(peer, e.c.Member)); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, c.cut)()
	if err := c.sendHeader(header); err != nil {
		c.cut()
		return nil, err
	}
	return c, nil
}

// clientHandshake starts TLS on c. It cuts c on failure.
func (c *tcpConn) clientHandshake(ctx context.Context, config *tls.Config) error {
	c.Conn = tls.Client(c.buffered, config)
	err := c.handshake(ctx)
	if err != nil {
		c.cut()
	}
	return err
}

// handshake completes the TLS handshake and identifies the peer.
func (c *tcpConn) handshake(ctx context.Context) (err error) {
	if err := c.HandshakeContext(ctx); err != nil {
		return err
	}
	c.peer, err = certs.PeerID(c.ConnectionState())
	return err
}

func (e *Endpoint) dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	if e.c.DialTCP != nil {
		return e.c.DialTCP(ctx, addr)
	}
	return dialSystem(ctx, addr)
}

// newTCPConn wraps a socket on which TLS has not started. via is the gateway that carries it, if any.
func newTCPConn(raw net.Conn, via certs.ID, dialled bool) *tcpConn {
	tune(raw)
	return &tcpConn{buffered: &bufferedConn{Conn: raw}, raw: raw, via: via, dialled: dialled}
}

// sendHeader sends header and reads the status. A TLS 1.3 client finishes its handshake before the
// server does, so only the status proves that the peer accepts us as a member.
func (c *tcpConn) sendHeader(header []byte) error {
	if _, err := c.Write(header); err != nil {
		return err
	}
	var code [1]byte
	if _, err := io.ReadFull(c, code[:]); err != nil {
		return wire.NoEOF(err)
	}
	return statusError(c.peer, uint64(code[0]))
}

// statusError converts the acceptor's status code to an error.
func statusError(peer certs.ID, code uint64) error {
	switch code {
	case wire.CodeNone:
		return nil
	case wire.CodeRemoved:
		return &RemovedError{Peer: peer}
	case wire.CodeUnknown:
		return errNoSession
	case wire.CodeCrowded:
		return &wire.Refusal{Code: wire.Busy, Text: "too many connections from this appliance"}
	case wire.CodeGoodbye:
		return ErrGoodbye
	case wire.CodeProtocol:
		return &wire.ProtocolError{Ours: wire.Protocol()}
	default:
		return fmt.Errorf("refused with code %d", code)
	}
}

// admitTCPConn registers c and then rechecks membership, so that a concurrent Disconnect cannot miss c.
func (e *Endpoint) admitTCPConn(c *tcpConn) error {
	if err := e.tcpConns.add(c); err != nil {
		c.cut()
		return err
	}
	if !e.c.Member(c.peer) {
		e.tcpConns.remove(c)
		c.cut()
		return certs.ErrNotMember
	}
	return nil
}
