package stream

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// link is a QUIC connection to an authenticated member. A greeting makes it a control connection;
// without one it carries only data.
type link struct {
	conn    *quic.Conn
	life    context.Context //nolint:containedctx // cancelled when the connection closes
	host    netip.Addr      // the peer's initial address
	peer    certs.ID
	dialled bool     // this side dialled
	via     certs.ID // the gateway that carries the connection; zero if it is direct
	punched bool     // see punch.go
	since   time.Time
	busy    atomic.Int64 // streams in use, opened by either side
	greeted atomic.Pointer[wire.Hello]
	syncing chan struct{} // semaphore held during a record exchange that we initiated
	settled *gate         // opens once membership records are synchronized
}

func newLink(conn *quic.Conn, peer certs.ID, dialled bool) *link {
	return &link{
		conn: conn, life: conn.Context(), host: hostOf(conn.RemoteAddr()), peer: peer, dialled: dialled, since: time.Now(),
		syncing: make(chan struct{}, 1), settled: newGate(),
	}
}

func (l *link) peerAndDirection() (peer certs.ID, dialled bool) { return l.peer, l.dialled }

// done returns a channel that is closed when the connection closes.
func (l *link) done() <-chan struct{} { return l.life.Done() }

// cause returns the reason the connection closed, or nil if it is open.
func (l *link) cause() error { return context.Cause(l.life) }

// whenClosed arranges for f to run when the connection closes.
func (l *link) whenClosed(f func()) (stop func() bool) { return context.AfterFunc(l.life, f) }

func (l *link) live() bool { return l.cause() == nil }

func (l *link) close(code uint64, why string) {
	_ = l.conn.CloseWithError(quic.ApplicationErrorCode(code), wire.Clip(why, wire.MaxWhy)) // always nil
}

// tunnelled reports whether l runs through a TCP tunnel.
func (l *link) tunnelled() bool { return isTunnelled(l.conn) }

func isTunnelled(conn *quic.Conn) bool {
	_, tcp := conn.RemoteAddr().(*net.TCPAddr)
	return tcp
}

// followsRestartOf reports whether the control connection l proves that the process behind old has
// exited, because another one now has its address. At a different address, it could be a second
// machine with the same key.
func (l *link) followsRestartOf(old *link) bool {
	before := old.greeted.Load()
	if before == nil || before.Instance == l.greeted.Load().Instance {
		return false
	}
	return old.since.Before(l.since) && old.conn.RemoteAddr().String() == l.conn.RemoteAddr().String()
}

// hold marks a stream of the link as in use until the returned function runs.
func (l *link) hold() (release func()) {
	l.busy.Add(1)
	return func() { l.busy.Add(-1) }
}

func (l *link) describe() Link {
	h, stats := l.greeted.Load(), l.conn.ConnectionStats()
	return Link{
		Peer: l.peer, Name: h.Name, Version: h.Version, Instance: h.Instance,
		Addr: l.conn.RemoteAddr().String(), TCP: l.tunnelled(), Via: l.via, Punched: l.punched,
		RTT: stats.SmoothedRTT, Since: l.since, Dialled: l.dialled,
		Settled: l.settled.isOpen(), Received: stats.BytesReceived,
	}
}

// simultaneousDialWindow is the maximum time between two connections that result from both sides
// dialling at once.
const simultaneousDialWindow = 2 * handshakeTimeout

// linkRank holds the properties that decide between two control connections to the same peer.
type linkRank struct {
	dialler    certs.ID
	since      time.Time
	viaGateway bool
}

func (l *link) linkRank(self certs.ID) linkRank {
	rank := linkRank{dialler: l.peer, since: l.since, viaGateway: !l.via.IsZero()}
	if l.dialled {
		rank.dialler = self
	}
	return rank
}

// beats reports whether a is preferred to b. Normally the newer connection wins, because its
// dialler must have lost the older one. After simultaneous dials, a direct connection wins, or else
// the dialler with the smaller ID, so that both sides make the same choice.
func (a linkRank) beats(b linkRank) bool {
	isSimultaneous := a.dialler != b.dialler && a.since.Sub(b.since).Abs() <= simultaneousDialWindow
	switch {
	case !isSimultaneous:
		return a.since.After(b.since)
	case a.viaGateway != b.viaGateway:
		return b.viaGateway
	default:
		return a.dialler.Compare(b.dialler) < 0
	}
}
