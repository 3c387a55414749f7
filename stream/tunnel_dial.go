package stream

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/jitter"
	"btrmesh/stream/wire"
)

const (
	tunnelTimeout    = 3 * time.Second // for dialling a tunnel
	udpRetryInterval = time.Minute     // average time between attempts to leave a tunnel
)

// errNoUDP means that the peer is reached through a tunnel.
var errNoUDP = errors.New("no answer over udp")

// dialEither dials over UDP and falls back to a tunnel if there is no answer. If both fail, it
// returns the UDP error unless the peer replied through the tunnel.
func (e *Endpoint) dialEither(ctx context.Context, peer certs.ID, addresses func(certs.ID) []string) (*link, error) {
	l, err := e.dialAddresses(ctx, peer, addresses(peer))
	if e.c.TCP == nil || !unanswered(err) {
		return l, err
	}
	l, tunnelErr := e.dialTunnelAt(ctx, peer, addresses(peer))
	if tunnelErr == nil || isAnswer(tunnelErr) {
		return l, tunnelErr
	}
	return nil, err
}

// dialTunnel tries the addresses of peer over TCP.
func (e *Endpoint) dialTunnel(ctx context.Context, peer certs.ID) (*link, error) {
	return e.dialTunnelAt(ctx, peer, e.c.Addresses(peer))
}

func (e *Endpoint) dialTunnelAt(ctx context.Context, peer certs.ID, addresses []string) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, tunnelTimeout)
	defer cancel()
	return race(ctx, peer, addresses, func(ctx context.Context, addr netip.AddrPort) (*link, error) {
		return e.tryTunnel(ctx, peer, addr)
	}, func(l *link) { l.close(wire.CodeSuperseded, "another address was faster") })
}

func (e *Endpoint) tryTunnel(ctx context.Context, peer certs.ID, addr netip.AddrPort) (*link, error) {
	c, err := e.tryTCPConn(ctx, peer, addr, tunnelHeader())
	if err != nil {
		return nil, err
	}
	return e.dialInTunnel(ctx, c)
}

// dialInTunnel opens a control connection inside c, whose peer has accepted a tunnel. It takes ownership of c.
func (e *Endpoint) dialInTunnel(ctx context.Context, c *tcpConn) (*link, error) {
	if err := e.admitTCPConn(c); err != nil {
		return nil, err
	}
	t := newTunnel(c)
	l, err := e.dialLink(ctx, t.transport, c.peer, c.RemoteAddr())
	if err != nil {
		e.closeTunnel(t)
		return nil, err
	}
	l.via = c.via
	if !e.tasks.start(func() {
		<-l.done()
		e.closeTunnel(t)
	}) {
		l.close(wire.CodeGoodbye, "goodbye")
		e.closeTunnel(t)
		return nil, ErrClosed
	}
	return l, nil
}

func (e *Endpoint) closeTunnel(t *tunnel) {
	t.end()
	e.tcpConns.remove(t.tcpConn)
}

// serveTunnel serves the control connection that a member tunnels through c.
func (e *Endpoint) serveTunnel(ctx context.Context, c *tcpConn) error {
	if err := c.answer(wire.CodeNone); err != nil {
		return err
	}
	return e.serveInTunnel(ctx, c, certs.Policy{Member: func(id certs.ID) bool { return id == c.peer && e.admissible(id) }})
}

// serveInTunnel serves one QUIC connection inside c, if policy accepts it.
func (e *Endpoint) serveInTunnel(ctx context.Context, c *tcpConn, policy certs.Policy) error {
	t := newTunnel(c)
	defer t.end()
	listener, err := t.transport.Listen(e.c.Identity.Server(policy), acceptConfig())
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := listener.Accept(waiting)
	if err != nil {
		return err
	}
	e.handleConn(context.WithoutCancel(ctx), conn, c.via)
	<-conn.Context().Done() // let a refused connection send its close reason
	return nil
}

// leaveTunnel periodically tries to replace l, a tunnel that we dialled, with a better connection. It
// returns once l is superseded or closed. Active runs finish on their original connection; see
// drain.
func (e *Endpoint) leaveTunnel(ctx context.Context, l *link) {
	spread := jitter.New(e.c.Identity.ID(), l.peer)
	for e.conns.best(l.peer) == l {
		select {
		case <-time.After(udpRetryInterval*3/4 + spread.UpTo(udpRetryInterval/2)):
		case <-ctx.Done():
			return
		}
		other, err := e.dialBetter(ctx, l)
		if err != nil || e.admit(other) != nil {
			continue
		}
		e.connected(other)
		if !e.tasks.start(func() { e.serve(context.WithoutCancel(ctx), other) }) {
			e.conns.remove(other)
		}
	}
}

// dialBetter tries the paths that are preferred to the tunnel l.
func (e *Endpoint) dialBetter(ctx context.Context, l *link) (*link, error) {
	other, err := e.dialUDP(ctx, l.peer)
	if err == nil || l.via.IsZero() {
		return other, err
	}
	if other, err := e.dialTunnel(ctx, l.peer); err == nil {
		return other, nil
	}
	c, err := e.callMember(ctx, l.peer, l.via, punchHeader())
	if err != nil {
		return nil, err
	}
	return e.punch(ctx, c)
}
