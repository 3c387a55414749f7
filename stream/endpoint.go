package stream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/gateway"
	"btrmesh/stream/wire"
)

// Endpoint is this appliance's end of every connection. All methods are safe
// for concurrent use.
type Endpoint struct {
	c         Config
	self      certs.ID
	protocol  wire.Range // supported protocol versions
	transport *quic.Transport
	listener  *quic.Listener
	conns     *links
	dials     dials
	tcpConns  registry[*tcpConn]
	sessions  sync.Map // sessionKey to *Inbound
	sinks     *peerSlots
	outbox    outbox
	syncs     *peerSlots
	blocks    sync.Pool // chunk buffers, shared by all inbound sessions
	joiners   joiners
	pipes     chan gateway.Pipe // calls that arrived through a gateway
	punching  punching
	tasks     tasks
	stopOnce  sync.Once
	stopped   chan struct{}

	failures dialFailures
}

// Listen creates an Endpoint on c.Conn. The caller must call Run, which serves connections and
// releases the Endpoint's resources. quic-go raises the socket buffers to 7 MiB, overriding the
// system limit if the process is privileged, and prints a warning if it cannot.
func Listen(c Config) (*Endpoint, error) {
	if err := c.check(); err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	e := &Endpoint{
		c: c, self: c.Identity.ID(), protocol: wire.Protocol(), conns: &links{self: c.Identity.ID()},
		sinks:   newPeerSlots(maxSinks),
		syncs:   newPeerSlots(maxSyncs),
		pipes:   make(chan gateway.Pipe),
		stopped: make(chan struct{}),
	}
	e.transport = e.newTransport()
	var err error
	tlsConfig := c.Identity.Server(certs.Policy{Member: e.admissible, Pairing: c.Pairing, Gateway: e.isGateway})
	e.listener, err = e.transport.Listen(tlsConfig, acceptConfig())
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", c.Conn.LocalAddr(), err)
	}
	return e, nil
}

func (e *Endpoint) newTransport() *quic.Transport {
	c := e.c
	reset, token := quic.StatelessResetKey(c.Identity.ResetKey()), quic.TokenGeneratorKey(c.Identity.TokenKey())
	g := newGuard()
	return &quic.Transport{
		Conn: c.Conn, StatelessResetKey: &reset, TokenGeneratorKey: &token,
		VerifySourceAddress: func(a net.Addr) bool {
			return g.needsValidation(e.conns.knows(hostOf(a)), time.Now())
		},
		ConnContext: func(ctx context.Context, i *quic.ClientInfo) (context.Context, error) {
			from := hostOf(i.RemoteAddr)
			if g.refuses(from, e.conns.knows(from), time.Now()) {
				return nil, errors.New("too many handshakes")
			}
			return ctx, nil
		},
	}
}

// Run serves until ctx ends, then closes every connection with a goodbye and
// waits for all handlers and goroutines. It returns nil after ctx has ended,
// and an error if the socket fails. The socket is left open.
func (e *Endpoint) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, e.stop)()
	e.outbox.serve(func(to certs.ID, queue <-chan []byte) bool {
		return e.tasks.start(func() { e.sendPackets(ctx, to, queue) })
	})
	serving, stopServing := context.WithCancel(ctx)
	if e.c.TCP != nil {
		e.tasks.start(func() { e.acceptTCP(serving) })
		e.tasks.start(func() { e.acceptPipes(serving) })
	}
	err := e.accept(ctx)
	e.stop()
	stopServing()
	e.tasks.wait()
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("accept on %s: %w", e.c.Conn.LocalAddr(), err)
}

func (e *Endpoint) stop() {
	e.stopOnce.Do(func() {
		close(e.stopped)
		_ = e.listener.Close()
		if e.c.TCP != nil {
			_ = e.c.TCP.Close()
		}
		e.conns.closeAll(wire.CodeGoodbye, "goodbye")
		e.tcpConns.closeAll(wire.CodeGoodbye, "goodbye")
		if err := e.transport.Close(); err != nil {
			e.c.Log.Warn("failed to close transport", "err", err)
		}
	})
}

func (e *Endpoint) accept(ctx context.Context) error {
	for {
		conn, err := e.listener.Accept(ctx)
		if err != nil {
			return err
		}
		// Detach from ctx so that handlers are cancelled with the connection's close reason.
		e.tasks.start(func() { e.handleConn(context.WithoutCancel(ctx), conn, certs.ID{}) })
	}
}

// handleConn identifies the peer of an accepted connection and serves it as a member or a joiner.
// At this point only the handshake has been parsed. via is the gateway that carries conn, if any.
func (e *Endpoint) handleConn(ctx context.Context, conn *quic.Conn, via certs.ID) {
	state := conn.ConnectionState().TLS
	peer, err := certs.PeerID(state)
	if err != nil {
		_ = conn.CloseWithError(quic.ApplicationErrorCode(wire.CodeProtocol), "no identity")
		return
	}
	l := newLink(conn, peer, false)
	l.via = via
	l.punched = !l.tunnelled() && e.punching.expects(peer)
	switch state.NegotiatedProtocol {
	case certs.ALPNPair:
		e.servePairing(ctx, l)
		return
	case certs.ALPNGateway:
		e.tellAddress(l)
		return
	}
	if err := e.admit(l); err != nil {
		e.c.Log.Info("connection refused", "peer", peer, "addr", conn.RemoteAddr().String(), "err", err)
		return
	}
	e.serve(ctx, l)
}

// admissible reports whether id may complete a handshake. Members may, and so may removed members,
// so that they can learn of their removal.
func (e *Endpoint) admissible(id certs.ID) bool {
	if e.c.Member(id) {
		return true
	}
	_, removed := e.removed(id)
	return removed
}

func (e *Endpoint) removed(id certs.ID) (why string, removed bool) {
	if e.c.Removed == nil {
		return "", false
	}
	return e.c.Removed(id)
}

// admit registers l and then rechecks membership, so that a concurrent Disconnect cannot miss l. It
// closes l on error.
func (e *Endpoint) admit(l *link) error {
	if err := e.stillMember(l); err != nil {
		return err
	}
	if err := e.conns.add(l); err != nil {
		code := wire.CodeCrowded
		if errors.Is(err, ErrClosed) {
			code = wire.CodeGoodbye
		}
		l.close(code, err.Error())
		return err
	}
	if err := e.stillMember(l); err != nil {
		e.conns.remove(l)
		return err
	}
	return nil
}

// stillMember returns nil if the peer of l is a member. Otherwise it closes l with the removal reason.
func (e *Endpoint) stillMember(l *link) error {
	if e.c.Member(l.peer) {
		return nil
	}
	why, _ := e.removed(l.peer)
	l.close(wire.CodeRemoved, why)
	return certs.ErrNotMember
}

// Disconnect immediately closes all connections to peer, which fails every run with it. The peer
// receives code, one of the codes in package wire, and why, truncated to 500 bytes. With
// wire.CodeRemoved, calls on the peer's side fail with *RemovedError.
func (e *Endpoint) Disconnect(peer certs.ID, code uint64, why string) {
	for _, l := range e.conns.of(peer) {
		l.close(code, why)
	}
	for _, c := range e.tcpConns.of(peer) {
		c.close(code, why)
	}
}

// Abandon closes the control connection in use for a peer that has stopped answering. Its requests fail with ErrLost.
func (e *Endpoint) Abandon(peer certs.ID) {
	if l := e.conns.best(peer); l != nil {
		l.close(wire.CodeCancelled, "no answer")
	}
}

// Connected reports whether a control connection to peer is open.
func (e *Endpoint) Connected(peer certs.ID) bool { return e.conns.best(peer) != nil }

// Links returns the control connection in use for each connected peer, sorted by peer.
func (e *Endpoint) Links() []Link {
	return e.list(func(l *link) bool { return e.conns.best(l.peer) == l })
}

// AllLinks returns all open control connections, including superseded ones, sorted by peer.
func (e *Endpoint) AllLinks() []Link {
	return e.list(func(l *link) bool { return l.greeted.Load() != nil && l.live() })
}

func (e *Endpoint) list(which func(*link) bool) []Link {
	selected := slices.DeleteFunc(e.conns.all(), func(l *link) bool { return !which(l) })
	slices.SortFunc(selected, func(a, b *link) int { return cmp.Or(a.peer.Compare(b.peer), a.since.Compare(b.since)) })
	out := slices.Grow([]Link(nil), len(selected))
	for _, l := range selected {
		out = append(out, l.describe())
	}
	return out
}

// LinkTo returns the control connection in use for a peer, if there is one.
func (e *Endpoint) LinkTo(peer certs.ID) (Link, bool) {
	l := e.conns.best(peer)
	if l == nil {
		return Link{}, false
	}
	return l.describe(), true
}
