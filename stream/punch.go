package stream

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// Two members behind NAT can often connect directly if each knows the address that its router gives it. They learn
// that address from their gateway and exchange it on a connection through the gateway:
//
//	caller  punchHeader, then its address
//	callee  sends a datagram that opens its own router but expires before the caller's
//	callee  its address
//	caller  dials over UDP, and closes the connection afterwards
//
// An address is 16 bytes of IP and a u16 port, big endian. It is zero if the gateway did not answer over UDP.
//
// No packet may reach a router before the appliance behind it has sent one. A router that accepts such a packet for
// itself reserves the port, and gives the appliance another. For the same reason, nobody dials a punched address later.
const (
	addressSize    = 18
	observeTimeout = 2 * time.Second // for the gateway to tell an address
	punchTimeout   = 4 * time.Second // for the direct handshake; long enough for a packet after openAllAfter
	openAllAfter   = time.Second     // by then the caller's packets have opened its routers
	ownRouterHops  = 2
)

var errNoAddress = errors.New("the gateway cannot be reached over udp")

func punchHeader() []byte { return []byte{wire.StreamMark, byte(wire.KindPunch)} }

// punching counts the punches that each peer has in progress, so that its connection is recognized when it arrives.
// It is safe for concurrent use, and the zero value is ready to use.
type punching struct {
	mu    sync.Mutex
	count map[certs.ID]int
}

func (p *punching) expect(peer certs.ID) (done func()) {
	p.add(peer, 1)
	return func() { p.add(peer, -1) }
}

func (p *punching) add(peer certs.ID, n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.count == nil {
		p.count = map[certs.ID]int{}
	}
	p.count[peer] += n
	if p.count[peer] == 0 {
		delete(p.count, peer)
	}
}

func (p *punching) expects(peer certs.ID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.count[peer] > 0
}

// punch dials the peer of c directly. The peer has accepted punchHeader on c, which punch closes.
func (e *Endpoint) punch(ctx context.Context, c *tcpConn) (*link, error) {
	defer c.cut()
	ctx, cancel := context.WithTimeout(ctx, 2*observeTimeout+punchTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, c.cut)()
	mine := e.observe(ctx, c)
	if !mine.IsValid() {
		return nil, errNoAddress
	}
	if err := writeAddress(c, mine); err != nil {
		return nil, err
	}
	theirs, err := readAddress(c)
	if err != nil {
		return nil, err
	}
	dialling, stop := context.WithTimeout(ctx, punchTimeout)
	defer stop()
	l, err := e.dialLink(dialling, e.transport, c.peer, net.UDPAddrFromAddrPort(theirs))
	if err != nil {
		return nil, err
	}
	l.punched = true
	return l, nil
}

// servePunch is the callee's side of punch.
func (e *Endpoint) servePunch(ctx context.Context, c *tcpConn) error {
	if err := c.answer(wire.CodeNone); err != nil {
		return err
	}
	if err := c.raw.SetDeadline(time.Now().Add(headerTimeout)); err != nil {
		return err
	}
	mine := e.observe(ctx, c)
	theirs, err := readAddress(c)
	if err != nil {
		return err
	}
	if !mine.IsValid() {
		return errors.Join(errNoAddress, c.writeFinal(make([]byte, addressSize)))
	}
	defer e.punching.expect(c.peer)()
	if err := sendOpener(e.c.Conn, theirs, ownRouterHops); err != nil {
		return fmt.Errorf("open the router: %w", err)
	}
	if err := writeAddress(c, mine); err != nil {
		return err
	}
	if c.isClosedWithin(openAllAfter) {
		return nil
	}
	// There may be a second NAT farther out.
	if err := sendOpener(e.c.Conn, theirs, usualHops); err != nil {
		return fmt.Errorf("open the routers: %w", err)
	}
	c.isClosedWithin(punchTimeout)
	return nil
}

// isClosedWithin waits for a peer that has nothing more to say.
func (c *tcpConn) isClosedWithin(d time.Duration) bool {
	_ = c.raw.SetReadDeadline(time.Now().Add(d)) // fails only if already closed
	_, err := c.Read(make([]byte, 1))
	timeout, ok := errors.AsType[net.Error](err)
	return !ok || !timeout.Timeout()
}

// observe asks the gateway that carries c where this appliance's UDP packets come from. The result is invalid if the
// gateway does not say.
func (e *Endpoint) observe(ctx context.Context, c *tcpConn) netip.AddrPort {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	mine, err := e.askAddress(ctx, addrPort(c.raw.RemoteAddr()), c.via)
	if err != nil {
		e.c.Log.Debug("the gateway did not tell our address", "gateway", c.via, "err", err)
	}
	return mine
}

func (e *Endpoint) askAddress(ctx context.Context, at netip.AddrPort, gateway certs.ID) (netip.AddrPort, error) {
	config := pairConfig()
	config.MaxIncomingUniStreams = 1
	conn, err := e.transport.Dial(ctx, net.UDPAddrFromAddrPort(at), e.c.Identity.GatewayClient(gateway.Prefix()), config)
	if err != nil {
		return netip.AddrPort{}, err
	}
	l := newLink(conn, gateway, true)
	hangUp := func() { l.close(wire.CodeNone, "") }
	defer hangUp()
	defer context.AfterFunc(ctx, hangUp)()
	s, err := conn.AcceptUniStream(ctx)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return readAddress(s)
}

// tellAddress is the gateway's side of observe.
func (e *Endpoint) tellAddress(l *link) {
	defer l.close(wire.CodeNone, "")
	if !e.c.Gateway.Serves(l.peer) {
		return
	}
	s, err := l.conn.OpenUniStream()
	if err != nil {
		return
	}
	_ = s.SetWriteDeadline(time.Now().Add(observeTimeout)) // cannot fail
	if writeAddress(s, addrPort(l.conn.RemoteAddr())) != nil {
		return
	}
	select { // let the client close first, so that a lost packet is repeated
	case <-l.done():
	case <-time.After(observeTimeout):
	}
}

func writeAddress(w io.Writer, a netip.AddrPort) error {
	ip := a.Addr().As16()
	_, err := w.Write(binary.BigEndian.AppendUint16(ip[:], a.Port()))
	return err
}

// readAddress accepts only an address that a router could have.
func readAddress(r io.Reader) (netip.AddrPort, error) {
	var b [addressSize]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return netip.AddrPort{}, wire.NoEOF(err)
	}
	a := netip.AddrPortFrom(netip.AddrFrom16([16]byte(b[:16])).Unmap(), binary.BigEndian.Uint16(b[16:]))
	if !a.Addr().IsGlobalUnicast() || a.Port() == 0 {
		return netip.AddrPort{}, errNoAddress
	}
	return a, nil
}
