package stream

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/quic-go/quic-go"
	"golang.org/x/sync/singleflight"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// dials are under way, one to each peer at most, which all who want the connection share. The zero
// value is ready.
type dials struct {
	flights singleflight.Group

	mu   sync.Mutex
	news chan struct{} // closed when who waits for a dial should look again
}

// watch returns what tells of the next news.
func (d *dials) watch() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.news == nil {
		d.news = make(chan struct{})
	}
	return d.news
}

// tell lets all look again: a peer has connected by itself, or addresses have changed.
func (d *dials) tell() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.news != nil {
		close(d.news)
		d.news = nil
	}
}

// Redial has a dial to peer that is under way begin again, because Addresses
// changed. Who waits for it waits for the new one.
func (e *Endpoint) Redial(peer certs.ID) {
	e.dials.flights.Forget(peer.String())
	e.dials.tell()
}

// link returns the mesh connection to peer, dialling if there is none; fresh
// says that there was none. Who joined a dial under way that nobody answered
// sees one more, which is shared as well. The error is *UnreachableError, *RemovedError,
// *ProtocolError, certs.ErrNotMember or ErrClosed, or the end of ctx.
func (e *Endpoint) link(ctx context.Context, peer certs.ID) (l *link, fresh bool, err error) {
	if !e.c.Member(peer) {
		return nil, false, certs.ErrNotMember
	}
	began, again := new(atomic.Bool), true
	for ; ; fresh = true {
		news := e.dials.watch()
		if l := e.conns.best(peer); l != nil {
			return l, fresh, nil
		}
		result := e.dials.flights.DoChan(peer.String(), func() (any, error) {
			began.Store(true)
			return e.fly(context.WithoutCancel(ctx), peer)
		})
		select {
		case r := <-result:
			if again && !began.Load() && unanswered(r.Err) {
				again = false // it may have begun, and tried in vain, before the peer was there
				continue
			}
			l, _ := r.Val.(*link)
			return l, true, r.Err
		case <-news:
		case <-ctx.Done():
			return nil, false, context.Cause(ctx)
		}
	}
}

// fly dials peer for whoever waits. It outlives the caller that began it.
func (e *Endpoint) fly(ctx context.Context, peer certs.ID) (l *link, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	landed := make(chan struct{})
	if !e.tasks.start(func() {
		defer close(landed)
		if l, err = e.dialMesh(ctx, peer); err == nil && !e.tasks.start(func() { e.serve(context.WithoutCancel(ctx), l) }) {
			e.conns.remove(l)
			l, err = nil, ErrClosed
		}
	}) {
		return nil, ErrClosed
	}
	select {
	case <-landed:
	case <-e.stopped:
		cancel(ErrClosed)
		<-landed
	}
	e.hearRefusal(err)
	e.mismatches.record(peer, err)
	return l, err
}

// hearRefusal tells who listens if err is a peer's word that we are no member.
func (e *Endpoint) hearRefusal(err error) {
	if gone, ok := errors.AsType[*RemovedError](err); ok && e.c.Refused != nil {
		e.c.Refused(gone.Peer, gone.Why)
	}
}

// dialMesh tries the addresses of peer and enters the connection that greets
// first.
func (e *Endpoint) dialMesh(ctx context.Context, peer certs.ID) (*link, error) {
	l, err := e.dialEither(ctx, peer)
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
	return race(ctx, peer, e.c.Addresses(peer), func(ctx context.Context, addr netip.AddrPort) (*link, error) {
		return e.dialLink(ctx, e.transport, peer, net.UDPAddrFromAddrPort(addr))
	}, func(l *link) { l.close(wire.CodeSuperseded, "another address was faster") })
}

// dialLink connects and greets: only the peer's answer proves that it takes
// us for a member, as the client of TLS 1.3 finishes first.
func (e *Endpoint) dialLink(ctx context.Context, over *quic.Transport, peer certs.ID, addr net.Addr) (*link, error) {
	conn, err := over.Dial(ctx, addr, e.c.Identity.Client(peer, e.c.Member), meshConfig(e.holds(peer)))
	if err != nil {
		return nil, err
	}
	l := newLink(conn, peer, true)
	mine := e.greeting()
	h, err := exchange[wire.Hello](ctx, l, wire.KindGreet, mine)
	if err == nil && !h.Protocol.Meets(e.protocol) {
		err = &wire.ProtocolError{Ours: e.protocol, Theirs: h.Protocol}
	}
	if err != nil {
		l.close(wire.CodeCancelled, "no greeting")
		return nil, identifyProtocol1(err)
	}
	l.greet(mine, h)
	return l, nil
}

func (e *Endpoint) holds(peer certs.ID) bool { return e.c.Hold == nil || e.c.Hold(peer) }

func (e *Endpoint) greeting() wire.Hello {
	return wire.Hello{
		Protocol: e.protocol, Name: e.c.Name(), Version: e.c.Version,
		Instance: e.c.Instance, Digest: e.c.Records.Digest(),
	}
}

// greet makes l a mesh connection. Equal digests need no exchange of records.
func (l *link) greet(mine, theirs wire.Hello) {
	if mine.Digest == theirs.Digest {
		l.settled.open()
	}
	l.greeted.Store(&theirs)
}

// dialData makes one more connection to where l goes, for data: through a
// NAT that is the one address known to work. There is none beside a tunnel.
func (e *Endpoint) dialData(ctx context.Context, l *link) (*link, error) {
	if l.tunnelled() {
		return nil, errNoUDP
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTime)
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

// lanePolicy is what the engine says about data connections to peer.
func (e *Endpoint) lanePolicy(peer certs.ID) transfer.Kind {
	if e.c.LanePolicy == nil {
		return transfer.Any
	}
	return e.c.LanePolicy(peer)
}

// LanesTo says what the next run to peer begins on, and why, for people; why is empty where
// there is no special reason.
func (e *Endpoint) LanesTo(peer certs.ID) (kind transfer.Kind, why string) {
	l := e.conns.best(peer)
	return e.lanePolicy(peer).BeginsOn(l != nil && l.tunnelled())
}
