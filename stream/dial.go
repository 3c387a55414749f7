package stream

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"golang.org/x/sync/singleflight"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// dials lets concurrent callers share one pending dial per peer. The zero value is ready to use.
type dials struct {
	flights singleflight.Group

	mu      sync.Mutex
	changed chan struct{} // closed to make waiting callers check again
}

// watch returns a channel that the next call to notify closes.
func (d *dials) watch() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changed == nil {
		d.changed = make(chan struct{})
	}
	return d.changed
}

// notify wakes all waiting callers after a peer has connected to us or its addresses have changed.
func (d *dials) notify() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changed != nil {
		close(d.changed)
		d.changed = nil
	}
}

// Redial restarts a pending dial to peer. Call it when Config.Addresses has changed. Callers that
// were waiting for the old dial wait for the new one.
func (e *Endpoint) Redial(peer certs.ID) {
	e.dials.flights.Forget(peer.String())
	e.dials.notify()
}

// link returns the control connection to peer, dialling if necessary. fresh is true if no
// connection existed. A caller that joins a pending dial retries once, again with a shared dial, if
// the peer does not answer or refuses us. The error is *UnreachableError, *RemovedError,
// *wire.ProtocolError, certs.ErrNotMember, ErrClosed or the cause of ctx.
func (e *Endpoint) link(ctx context.Context, peer certs.ID) (l *link, fresh bool, err error) {
	if !e.c.Member(peer) {
		return nil, false, certs.ErrNotMember
	}
	began, again := new(atomic.Bool), true
	for ; ; fresh = true {
		changed := e.dials.watch()
		if l := e.conns.best(peer); l != nil {
			return l, fresh, nil
		}
		result := e.dials.flights.DoChan(peer.String(), func() (any, error) {
			began.Store(true)
			return e.dialShared(context.WithoutCancel(ctx), peer)
		})
		select {
		case r := <-result:
			mayBeOutdated := unanswered(r.Err) || errors.As(r.Err, new(*RemovedError))
			if again && !began.Load() && mayBeOutdated {
				again = false // the shared dial may have started before the peer came online, or stored our pairing
				continue
			}
			l, _ := r.Val.(*link)
			return l, true, r.Err
		case <-changed:
		case <-ctx.Done():
			return nil, false, context.Cause(ctx)
		}
	}
}

// dialShared dials peer on behalf of all waiting callers. It may outlive the caller that started it.
func (e *Endpoint) dialShared(ctx context.Context, peer certs.ID) (l *link, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	began := time.Now()
	finished := make(chan struct{})
	if !e.tasks.start(func() {
		defer close(finished)
		l, err = e.dialMesh(ctx, peer)
		if err == nil && !e.tasks.start(func() { e.serve(context.WithoutCancel(ctx), l) }) {
			e.conns.remove(l)
			l, err = nil, ErrClosed
		}
	}) {
		return nil, ErrClosed
	}
	select {
	case <-finished:
	case <-e.stopped:
		cancel(ErrClosed)
		<-finished
	}
	e.reportRefusal(err)
	e.failures.record(peer, began, err)
	return l, err
}

// reportRefusal calls Config.Refused if err shows that a peer rejected us as a non-member.
func (e *Endpoint) reportRefusal(err error) {
	if gone, ok := errors.AsType[*RemovedError](err); ok && e.c.Refused != nil {
		e.c.Refused(gone.Peer, gone.Why)
	}
}

// dialMesh tries the addresses of peer and registers the first connection to complete its greeting.
func (e *Endpoint) dialMesh(ctx context.Context, peer certs.ID) (*link, error) {
	l, err := e.dialAny(ctx, peer)
	if err != nil {
		return nil, err
	}
	if err := e.admit(l); err != nil {
		return nil, err
	}
	e.connected(l)
	return l, nil
}

// dialUDP tries the addresses of peer over UDP.
func (e *Endpoint) dialUDP(ctx context.Context, peer certs.ID) (*link, error) {
	return e.dialAddresses(ctx, peer, e.c.Addresses(peer))
}

func (e *Endpoint) dialAddresses(ctx context.Context, peer certs.ID, addresses []string) (*link, error) {
	return race(ctx, peer, addresses, func(ctx context.Context, addr netip.AddrPort) (*link, error) {
		return e.dialLink(ctx, e.transport, peer, net.UDPAddrFromAddrPort(addr))
	}, func(l *link) { l.close(wire.CodeSuperseded, "another address was faster") })
}

// dialLink connects and exchanges greetings. A TLS 1.3 client finishes its handshake before the
// server does, so only the peer's greeting proves that it accepts us as a member.
func (e *Endpoint) dialLink(ctx context.Context, over *quic.Transport, peer certs.ID, addr net.Addr) (*link, error) {
	conn, err := over.Dial(ctx, addr, e.c.Identity.Client(peer, e.c.Member), e.controlConfig(peer))
	if err != nil {
		return nil, err
	}
	l := newLink(conn, peer, true)
	mine := e.greeting()
	h, err := exchange[wire.Hello](ctx, l, wire.KindGreet, mine)
	if err == nil {
		err = e.protocol.CheckPeer(h.Protocol, h.Version)
	}
	if err != nil {
		l.close(wire.CodeCancelled, "no greeting")
		return nil, err
	}
	l.greet(mine, h)
	return l, nil
}

func (e *Endpoint) controlConfig(peer certs.ID) *quic.Config {
	hold := e.c.Hold == nil || e.c.Hold(peer)
	if hold && e.c.Quiet != nil && e.c.Quiet() {
		return quietConfig()
	}
	return meshConfig(hold)
}

func (e *Endpoint) greeting() wire.Hello {
	return wire.Hello{
		Protocol: e.protocol, Name: e.c.Name(), Version: e.c.Version,
		Instance: e.c.Instance, Digest: e.c.Records.Digest(),
	}
}

// greet marks l as a control connection. If the digests match, no records need to be exchanged.
func (l *link) greet(mine, theirs wire.Hello) {
	if mine.Digest == theirs.Digest {
		l.settled.open()
	}
	l.greeted.Store(&theirs)
}

// dialData opens a QUIC data connection to the remote address of l, the only address known to work
// through a NAT. It returns errNoUDP if l is tunnelled.
func (e *Endpoint) dialData(ctx context.Context, l *link) (*link, error) {
	if l.tunnelled() {
		return nil, errNoUDP
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := e.transport.Dial(ctx, l.conn.RemoteAddr(), e.c.Identity.Client(l.peer, e.c.Member), dataConfig())
	if err != nil {
		return nil, err
	}
	data := newLink(conn, l.peer, true)
	if err := e.admit(data); err != nil {
		return nil, err
	}
	data.whenClosed(func() { e.conns.remove(data) })
	return data, nil
}

// lanePolicy returns the transport that data connections to peer may use.
func (e *Endpoint) lanePolicy(peer certs.ID) transfer.Kind {
	if e.c.LanePolicy == nil {
		return transfer.Any
	}
	return e.c.LanePolicy(peer)
}

// LanesTo returns the transport on which the next run to peer will start, and a human-readable
// reason. The reason is empty for the default choice.
func (e *Endpoint) LanesTo(peer certs.ID) (kind transfer.Kind, why string) {
	l := e.conns.best(peer)
	return e.lanePolicy(peer).BeginsOn(l != nil && l.tunnelled())
}
