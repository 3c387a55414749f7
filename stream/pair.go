package stream

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// ErrProof means that the inviter did not prove that it made the invite.
var ErrProof = errors.New("the inviter does not know the secret of the invite")

// maxJoining limits the number of pairing connections that have not yet presented a valid invite.
const maxJoining = 64

// joiners tracks pairing connections that have not yet presented a valid invite. It is safe for
// concurrent use, and the zero value is ready to use.
type joiners struct {
	mu    sync.Mutex
	links []*link // oldest first
}

// enter adds l and evicts the oldest connection if there are too many. A real joiner presents its
// invite immediately, so idle connections cannot lock it out.
func (j *joiners) enter(l *link) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.links = append(j.links, l)
	if len(j.links) > maxJoining {
		j.links[0].close(wire.CodeCrowded, "try again later")
		j.links = j.links[1:]
	}
}

// leave removes l if it is present.
func (j *joiners) leave(l *link) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.links = slices.DeleteFunc(j.links, func(o *link) bool { return o == l })
}

// servePairing serves a non-member that claims to have an invite. The connection offers no other service.
func (e *Endpoint) servePairing(ctx context.Context, l *link) {
	e.joiners.enter(l)
	defer e.joiners.leave(l)
	ctx, cancel := context.WithTimeout(ctx, pairTimeout)
	defer cancel()
	defer l.whenClosed(cancel)()
	err := e.redeem(ctx, l)
	if err == nil {
		select { // let the joiner close first, so that it reads our final message
		case <-ctx.Done():
		case <-time.After(finalAckTimeout):
		}
	}
	e.c.Log.Info("pairing connection closed", "peer", l.peer, "addr", l.conn.RemoteAddr().String(), "err", err)
	l.close(wire.CodeNone, "pairing over")
}

// redeem handles one join request. An error means that the joiner received no answer.
func (e *Endpoint) redeem(ctx context.Context, l *link) error {
	s, err := l.conn.AcceptStream(ctx)
	if err != nil {
		return err
	}
	w := newFrameStream(s)
	defer w.bind(ctx)()
	_ = s.SetReadDeadline(time.Now().Add(headerTimeout)) // cannot fail
	r, err := readJoin(w, l.conn, l.peer)
	if isRefusal(err) {
		return decline(w, err)
	}
	if err != nil {
		return err
	}
	if !e.c.Pairing() {
		return decline(w, &wire.Refusal{Code: wire.InviteExpired, Text: "no invite is open"})
	}
	a, err := e.c.Handler.Redeem(ctx, r)
	if err != nil {
		return decline(w, err)
	}
	e.joiners.leave(l)
	if err := errors.Join(w.send(a), sendRecords(w, a.Records)); err != nil {
		return err
	}
	_ = s.SetReadDeadline(time.Time{}) // cannot fail; ctx bounds it
	last, err := next[wire.Stored](w)
	if err != nil {
		return err
	}
	if err := e.c.Handler.Confirm(ctx, l.peer, last.Consent); err != nil {
		return decline(w, err)
	}
	defer w.finish()
	return w.send(wire.Confirmed{})
}

// decline sends the joiner the reason for its refusal.
func decline(w *frameStream, err error) error {
	defer w.finish()
	return w.send(wire.RefusalOf(err))
}

func readJoin(w *frameStream, conn *quic.Conn, peer certs.ID) (wire.JoinRequest, error) {
	kind, err := readKind(w.stream)
	if err != nil {
		return wire.JoinRequest{}, err
	}
	if kind != wire.KindPair {
		return wire.JoinRequest{}, fmt.Errorf("stream of kind %d: %w", kind, wire.ErrBadStream)
	}
	j, err := next[wire.Join](w)
	if err != nil {
		return wire.JoinRequest{}, err
	}
	if wire.IsTooOld(j.Hello.Version) { // the joiner shows this text to its owner
		text := fmt.Sprintf("btrmesh %s is too old to join this mesh: upgrade btrmesh on the joining appliance", j.Hello.Version)
		return wire.JoinRequest{}, &wire.Refusal{Code: wire.ProtocolMismatch, Text: text}
	}
	if mismatch := wire.Protocol().CheckPeer(j.Protocol, j.Hello.Version); mismatch != nil {
		return wire.JoinRequest{}, &wire.Refusal{Code: wire.ProtocolMismatch, Text: mismatch.Error()}
	}
	state := conn.ConnectionState().TLS
	key, ok := state.PeerCertificates[0].PublicKey.(ed25519.PublicKey) // the peer ID is the hash of this key
	if !ok {
		return wire.JoinRequest{}, certs.ErrCertificate
	}
	exporter, err := certs.ExportPairing(state, j.InviteID)
	if err != nil {
		return wire.JoinRequest{}, err
	}
	return wire.JoinRequest{
		JoinHello: j.Hello, Peer: peer, Key: key, Remote: addrPort(conn.RemoteAddr()), OverTCP: isTunnelled(conn),
		InviteID: j.InviteID, Exporter: exporter, Proof: j.Proof,
	}, nil
}

// addrPort converts a to a netip.AddrPort. It returns the zero value if a is neither UDP nor TCP.
func addrPort(a net.Addr) netip.AddrPort {
	u, ok := a.(interface{ AddrPort() netip.AddrPort })
	if !ok {
		return netip.AddrPort{}
	}
	p := u.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap(), p.Port())
}

// Confirm tells the inviter that the joiner's membership is durable.
type Confirm func(ctx context.Context, consent []byte) error

// Join redeems inv at addr (host:port), where the inviter or one of its gateways listens. Once the inviter has proven that it
// issued the invite, Join returns its answer, including the membership records.
//
// The caller must store its membership durably and then call the returned Confirm with its consent
// (64 bytes or empty), which tells the inviter to do the same. If the confirmation is lost, join
// again. The connection closes when Confirm returns or ctx ends.
//
// The error wraps *wire.Refusal, *wire.ProtocolError, ErrProof, *UnreachableError, *GatewayError or, if a different appliance
// answered, *certs.MismatchError.
func (e *Endpoint) Join(
	ctx context.Context, addr string, inv certs.Invite, me wire.JoinHello,
) (wire.JoinAnswer, Confirm, error) {
	conn, via, err := e.dialInviter(ctx, addr, inv)
	if err != nil {
		return wire.JoinAnswer{}, nil, fmt.Errorf("join at %s: %w", addr, err)
	}
	stop := context.AfterFunc(ctx, func() { closePairing(conn) })
	a, w, err := e.requestJoin(ctx, conn, inv, me)
	if err != nil {
		stop()
		closePairing(conn)
		return wire.JoinAnswer{}, nil, fmt.Errorf("join at %s: %w", addr, err)
	}
	a.Via = via
	confirm := func(ctx context.Context, consent []byte) error {
		defer stop()
		defer closePairing(conn)
		last := wire.Stored{Consent: consent}
		err := last.Check()
		if err == nil {
			err = requestError(ctx, certs.ID{}, confirmJoin(ctx, w, last))
		}
		if err != nil {
			return fmt.Errorf("confirm join at %s: %w", addr, err)
		}
		return nil
	}
	return a, confirm, nil
}

func closePairing(conn *quic.Conn) {
	_ = conn.CloseWithError(quic.ApplicationErrorCode(wire.CodeNone), "pairing over")
}

// requestJoin sends the joiner's proof. It verifies the inviter's proof before reading any records.
func (e *Endpoint) requestJoin(
	ctx context.Context, conn *quic.Conn, inv certs.Invite, me wire.JoinHello,
) (wire.JoinAnswer, *frameStream, error) {
	state := conn.ConnectionState().TLS
	inviter, err := certs.PeerID(state)
	if err != nil {
		return wire.JoinAnswer{}, nil, err
	}
	exporter, err := certs.ExportPairing(state, inv.ID)
	if err != nil {
		return wire.JoinAnswer{}, nil, err
	}
	w, err := openFrameStream(ctx, newLink(conn, inviter, true), wire.KindPair)
	if err != nil {
		return wire.JoinAnswer{}, nil, err
	}
	defer w.bind(ctx)()
	proof := inv.Key().Joiner(exporter, e.self, inviter)
	j := wire.Join{Protocol: wire.Protocol(), InviteID: inv.ID, Hello: me, Proof: proof}
	a, err := roundTrip[wire.JoinAnswer](w, j)
	if err != nil {
		return wire.JoinAnswer{}, nil, requestError(ctx, inviter, err)
	}
	if !certs.Equal(a.Proof, inv.Key().Inviter(exporter, inviter, e.self)) {
		return wire.JoinAnswer{}, nil, ErrProof
	}
	if err := e.protocol.CheckPeer(e.protocol, a.Version); err != nil { // the inviter has compared the protocols
		return wire.JoinAnswer{}, nil, err
	}
	if a.Records, err = receiveRecords(w); err != nil {
		return wire.JoinAnswer{}, nil, requestError(ctx, inviter, err)
	}
	a.Peer = inviter
	return a, w, nil
}

// roundTrip sends m and receives the answer on the same stream.
func roundTrip[A wire.Message](w *frameStream, m wire.Message) (A, error) {
	if err := w.send(m); err != nil {
		var none A
		return none, err
	}
	return next[A](w)
}

func confirmJoin(ctx context.Context, w *frameStream, last wire.Stored) error {
	defer w.bind(ctx)()
	_, err := roundTrip[wire.Confirmed](w, last)
	return err
}
