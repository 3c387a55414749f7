package stream

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

const (
	tunnelTime = 3 * time.Second // to dial one
	backEvery  = time.Minute     // UDP is tried from a tunnel
)

// errNoUDP means that the peer is reached through a tunnel.
var errNoUDP = errors.New("no answer over udp")

// dialEither dials over UDP, and through a tunnel where that is silent. If both fail, the error is
// that of UDP unless the peer has spoken in the tunnel.
func (e *Endpoint) dialEither(ctx context.Context, peer certs.ID) (*link, error) {
	l, err := e.dialUDP(ctx, peer)
	if e.c.TCP == nil || !unanswered(err) {
		return l, err
	}
	l, wrong := e.dialTunnel(ctx, peer)
	if wrong == nil || isAnswer(wrong) {
		return l, wrong
	}
	return nil, err
}

// dialTunnel tries the addresses of peer over TCP.
func (e *Endpoint) dialTunnel(ctx context.Context, peer certs.ID) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, tunnelTime)
	defer cancel()
	return race(ctx, peer, e.c.Addresses(peer), func(ctx context.Context, addr netip.AddrPort) (*link, error) {
		return e.tryTunnel(ctx, peer, addr)
	}, func(l *link) { l.close(wire.CodeSuperseded, "another address was faster") })
}

func (e *Endpoint) tryTunnel(ctx context.Context, peer certs.ID, addr netip.AddrPort) (*link, error) {
	c, err := e.tryCable(ctx, peer, addr, tunnelHeader())
	if err == nil {
		err = e.admitCable(c)
	}
	if err != nil {
		return nil, identifyProtocol1(err)
	}
	t := newTunnel(c)
	l, err := e.dialLink(ctx, t.transport, peer, c.RemoteAddr())
	if err != nil {
		e.closeTunnel(t)
		return nil, err
	}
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
	e.cables.remove(t.cable)
}

// serveTunnel serves the connection that comes through c.
func (e *Endpoint) serveTunnel(ctx context.Context, c *cable) error {
	if err := c.answer(wire.CodeNone); err != nil {
		return err
	}
	t := newTunnel(c)
	defer t.end()
	listener, err := t.listen(e.c.Identity, e.admissible)
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	conn, err := listener.Accept(waiting)
	if err != nil {
		return err
	}
	e.welcome(context.WithoutCancel(ctx), conn)
	<-conn.Context().Done() // it may have been refused, and has its last word
	return nil
}

// leaveTunnel tries UDP now and then, until it answers or l closes, a tunnel that we dialled.
// Runs that are under way end on the connection they began on: see drain.
func (e *Endpoint) leaveTunnel(ctx context.Context, l *link) {
	for e.conns.best(l.peer) == l {
		select {
		case <-time.After(backEvery*3/4 + rand.N(backEvery/2)):
		case <-ctx.Done():
			return
		}
		other, err := e.dialUDP(ctx, l.peer)
		if err != nil || e.admit(other) != nil {
			continue
		}
		e.connected(other)
		if !e.tasks.start(func() { e.serve(context.WithoutCancel(ctx), other) }) {
			e.conns.remove(other)
		}
	}
}
