package stream

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/gateway"
)

// An outsider is an appliance that is not a member, and of which only a key and one address are known. The address is
// its own or that of its gateway.
type outsider struct {
	address string // host:port
	id      gateway.Prefix
	config  *tls.Config     // pins id
	caller  *certs.Identity // the key that the outsider has listed at its gateways
}

// tcpDialer opens a TCP connection to host:port. It is nil if TCP is switched off.
type tcpDialer func(ctx context.Context, addr string) (net.Conn, error)

func (e *Endpoint) dialer() tcpDialer {
	if e.c.TCP == nil {
		return nil
	}
	return e.dialTCP
}

func dialSystem(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// dialOutsider completes a TLS handshake with o over TCP. The error is *UnreachableError, *certs.MismatchError,
// *GatewayError or the cause of ctx.
func (dial tcpDialer) dialOutsider(ctx context.Context, o outsider) (*tcpConn, error) {
	if dial == nil {
		return nil, &UnreachableError{Tried: []Attempt{{Addr: o.address, Why: errNoTCP.Error()}}}
	}
	listening := make(chan netip.AddrPort, 1)
	c, err := race(ctx, certs.ID{}, []string{o.address}, func(ctx context.Context, addr netip.AddrPort) (*tcpConn, error) {
		raw, err := dial(ctx, addr.String())
		if err != nil {
			return nil, err
		}
		select {
		case listening <- addr:
		default:
		}
		c := newTCPConn(raw, certs.ID{}, true)
		return c, c.clientHandshake(ctx, o.config)
	}, (*tcpConn).cut)
	if err == nil || len(listening) == 0 {
		return c, err
	}
	c, callErr := dial.callOutsider(ctx, <-listening, o)
	silent, isSilent := errors.AsType[*UnreachableError](callErr)
	switch {
	case callErr == nil:
		return c, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case gateway.IsRefusal(callErr):
		return nil, &GatewayError{Addr: o.address, Err: callErr}
	case isSilent && silent.IsClosed(): // it is not a gateway either
		return nil, err
	default: // it may be a gateway that is busy, so the first answer proves nothing
		return nil, &UnreachableError{Tried: []Attempt{{Addr: o.address, Why: "connection lost"}}}
	}
}

func (dial tcpDialer) callOutsider(ctx context.Context, at netip.AddrPort, o outsider) (*tcpConn, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	p, err := dial.gatewayClient(o.caller).Call(ctx, gateway.Route{Addresses: []string{at.String()}}, o.id)
	if err != nil {
		return nil, err
	}
	c := newTCPConn(p.Conn, p.Gateway, true)
	return c, c.clientHandshake(ctx, o.config)
}

// DialHost connects to the appliance that hosts a vault, as guest. address is that of the host or of its gateway,
// which sees the key of caller. The errors are *UnreachableError, *certs.MismatchError, *GatewayError or the cause of ctx.
func (e *Endpoint) DialHost(ctx context.Context, address string, host [16]byte, guest, caller *certs.Identity) (net.Conn, error) {
	return e.dialer().dialHost(ctx, address, host, guest, caller)
}

// DialHost is [Endpoint.DialHost] for a program that has no Endpoint.
func DialHost(ctx context.Context, address string, host [16]byte, guest, caller *certs.Identity) (net.Conn, error) {
	return tcpDialer(dialSystem).dialHost(ctx, address, host, guest, caller)
}

func (dial tcpDialer) dialHost(ctx context.Context, address string, host [16]byte, guest, caller *certs.Identity) (net.Conn, error) {
	c, err := dial.dialOutsider(ctx, outsider{address: address, id: host, config: guest.VaultClient(host), caller: caller})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// dialInviter opens a pairing connection over UDP, or else in a tunnel. via is the gateway that carries it, if any.
func (e *Endpoint) dialInviter(ctx context.Context, address string, inv certs.Invite) (conn *quic.Conn, via certs.ID, err error) {
	config := e.c.Identity.PairClient(inv.Inviter)
	conn, err = race(ctx, certs.ID{}, []string{address}, func(ctx context.Context, to netip.AddrPort) (*quic.Conn, error) {
		return e.transport.Dial(ctx, net.UDPAddrFromAddrPort(to), config, pairConfig())
	}, closePairing)
	if e.c.TCP == nil || !unanswered(err) {
		return conn, certs.ID{}, err
	}
	udpErr := err
	caller, err := inv.Key().Caller()
	if err != nil {
		return nil, certs.ID{}, err
	}
	c, err := e.dialer().dialOutsider(ctx, outsider{address: address, id: inv.Inviter, config: config, caller: caller})
	if silent, ok := errors.AsType[*UnreachableError](err); ok && !silent.IsClosed() {
		return nil, certs.ID{}, udpErr
	}
	if err != nil {
		return nil, certs.ID{}, err
	}
	conn, err = e.pairInTunnel(ctx, c, config)
	return conn, c.via, err
}

// pairInTunnel takes ownership of c, which ends with the returned connection.
func (e *Endpoint) pairInTunnel(ctx context.Context, c *tcpConn, config *tls.Config) (*quic.Conn, error) {
	t := newTunnel(c)
	conn, err := t.transport.Dial(ctx, c.RemoteAddr(), config, pairConfig())
	if err != nil {
		t.end()
		return nil, classify(c.peer, err)
	}
	isStarted := e.tasks.start(func() {
		select {
		case <-conn.Context().Done():
		case <-e.stopped:
		}
		t.end()
	})
	if !isStarted {
		t.end()
		return nil, ErrClosed
	}
	return conn, nil
}
