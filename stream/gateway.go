package stream

import (
	"context"
	"crypto/tls"
	"errors"
	"net/netip"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/gateway"
	"btrmesh/stream/wire"
)

// callTimeout is the time for one gateway to connect a call, including the handshake with the callee.
const callTimeout = 10 * time.Second

func (e *Endpoint) isGateway() bool { return e.c.Gateway != nil && e.c.Gateway.IsOn() }

func (c *tcpConn) toGateway() gateway.Conn {
	return gateway.Conn{TLS: c.Conn, Raw: c.raw, Peer: c.peer}
}

// gatewayClient returns a client that shows gateways the given identity.
func (dial tcpDialer) gatewayClient(as *certs.Identity) gateway.Client {
	connect := func(ctx context.Context, addresses []string, config *tls.Config) (gateway.Conn, error) {
		if dial == nil {
			return gateway.Conn{}, errNoTCP
		}
		c, err := race(ctx, certs.ID{}, addresses, func(ctx context.Context, addr netip.AddrPort) (*tcpConn, error) {
			raw, err := dial(ctx, addr.String())
			if err != nil {
				return nil, err
			}
			c := newTCPConn(raw, certs.ID{}, true)
			return c, c.clientHandshake(ctx, config)
		}, (*tcpConn).cut)
		if err != nil {
			return gateway.Conn{}, err
		}
		return c.toGateway(), nil
	}
	return gateway.Client{Identity: as, Connect: connect}
}

// Enroll asks the gateway at address to admit this appliance, and returns the gateway's ID. The error wraps
// *UnreachableError, *certs.MismatchError or a refusal of package gateway.
func (e *Endpoint) Enroll(ctx context.Context, address string, invite certs.Invite) (certs.ID, error) {
	return e.dialer().gatewayClient(e.c.Identity).Enroll(ctx, address, invite)
}

// Register serves the calls that arrive at a gateway, until the registration fails or ctx is done. It ignores
// callee.Accept. The errors are those of Enroll, or say why the connection ended.
func (e *Endpoint) Register(ctx context.Context, at gateway.Route, callee gateway.Callee) error {
	callee.Accept = func(p gateway.Pipe) {
		select {
		case e.pipes <- p:
		case <-e.stopped:
			abandon(p.Conn)
		}
	}
	return e.dialer().gatewayClient(e.c.Identity).Register(ctx, at, callee)
}

// LeaveGateway closes the connections to members that pass through a gateway.
func (e *Endpoint) LeaveGateway(id certs.ID) {
	for _, l := range e.conns.all() {
		if l.via == id {
			l.close(wire.CodeCancelled, "the gateway is no longer used")
		}
	}
}

// acceptPipes serves the calls that arrive through gateways like any other TCP connection.
func (e *Endpoint) acceptPipes(ctx context.Context) {
	handshakes := perSecond(refuseAbove)
	for {
		select {
		case p := <-e.pipes:
			serve := func() { e.handleTCPConn(ctx, newTCPConn(p.Conn, p.Gateway, false), func() {}) }
			if !handshakes.Allow() || !e.tasks.start(serve) {
				abandon(p.Conn)
			}
		case <-e.stopped:
			return
		}
	}
}

// dialThroughGateway returns a control connection that a gateway has made possible: a direct one if the NATs allow it,
// and otherwise a tunnel. Punching comes first, so that no run starts on a tunnel that is about to be replaced.
func (e *Endpoint) dialThroughGateway(ctx context.Context, peer certs.ID) (*link, error) {
	c, err := e.callMember(ctx, peer, certs.ID{}, punchHeader())
	if err != nil {
		return nil, err
	}
	via := c.via
	l, err := e.punch(ctx, c)
	if err == nil {
		return l, nil
	}
	e.c.Log.Debug("no direct connection", "peer", peer, "err", err)
	c, err = e.callMember(ctx, peer, via, tunnelHeader())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*handshakeTimeout)
	defer cancel()
	return e.dialInTunnel(ctx, c)
}

// callMember tries the gateways of peer in turn, beginning with preferred, until the peer accepts header. The error is
// the peer's answer, *UnreachableError or the cause of ctx.
func (e *Endpoint) callMember(ctx context.Context, peer, preferred certs.ID, header []byte) (*tcpConn, error) {
	silent := &UnreachableError{Peer: peer}
	for _, route := range e.routesTo(peer, preferred) {
		c, err := e.callMemberAt(ctx, route, peer, header)
		switch {
		case err == nil, isAnswer(err), errors.Is(err, errNoSession), errors.As(err, new(*RemovedError)):
			return c, err
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		}
		silent.Tried = append(silent.Tried, attemptsAt(route, err)...)
	}
	return nil, silent
}

func (e *Endpoint) routesTo(peer, preferred certs.ID) []gateway.Route {
	if e.c.Gateways == nil {
		return nil
	}
	routes := slices.Clone(e.c.Gateways(peer))
	if i := slices.IndexFunc(routes, func(r gateway.Route) bool { return r.ID == preferred }); i > 0 {
		routes[0], routes[i] = routes[i], routes[0]
	}
	return routes
}

func (e *Endpoint) callMemberAt(ctx context.Context, route gateway.Route, peer certs.ID, header []byte) (*tcpConn, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	p, err := e.dialer().gatewayClient(e.c.Identity).Call(ctx, route, peer.Prefix())
	if err != nil {
		return nil, err
	}
	return e.openToMember(ctx, newTCPConn(p.Conn, p.Gateway, true), peer, header)
}

// attemptsAt describes a failed call.
func attemptsAt(route gateway.Route, err error) []Attempt {
	if len(route.Addresses) == 0 {
		return nil
	}
	attempt := Attempt{Addr: route.Addresses[0], Why: dialFailure(err)}
	if silent, ok := errors.AsType[*UnreachableError](err); ok && len(silent.Tried) > 0 {
		attempt = silent.Tried[0]
	}
	attempt.Addr = "gateway " + attempt.Addr
	return []Attempt{attempt}
}

// HasTCP reports whether the endpoint accepts TCP connections, which a gateway and the host of a vault need.
func (e *Endpoint) HasTCP() bool { return e.c.TCP != nil }
