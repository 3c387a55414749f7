package stream

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// inviter creates an invite and makes n verify join requests against it, as the engine does.
func (n *node) inviter(t *testing.T) certs.Invite {
	t.Helper()
	inv, err := certs.NewInvite(n.id)
	if err != nil {
		t.Fatal(err)
	}
	n.pairing = true
	n.redeem = func(r wire.JoinRequest) (wire.JoinAnswer, error) {
		key := inv.Key()
		switch {
		case r.InviteID != inv.ID:
			return wire.JoinAnswer{}, &wire.Refusal{Code: wire.InviteUnknown}
		case !certs.Equal(r.Proof, key.Joiner(r.Exporter, r.Peer, n.id)):
			return wire.JoinAnswer{}, &wire.Refusal{Code: wire.BadProof}
		}
		return wire.JoinAnswer{Name: "nas-a", Proof: key.Inviter(r.Exporter, n.id, r.Peer)}, nil
	}
	return inv
}

// pairFixture is an inviter with an open invite and a joiner, on a network without members.
type pairFixture struct {
	*testNet
	a, j *node // inviter and joiner
	inv  certs.Invite
}

func (f *testNet) newPairFixture(t *testing.T) *pairFixture {
	t.Helper()
	f.set(func() { clear(f.members) })
	return &pairFixture{testNet: f, a: f.nodes[0], j: f.nodes[1], inv: f.nodes[0].inviter(t)}
}

// withPairFixture runs test with a new two-node pairFixture.
func withPairFixture(t *testing.T, test func(t *testing.T, m *pairFixture)) {
	t.Helper()
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		test(t, f.newPairFixture(t))
	})
}

func (m *pairFixture) join(ctx context.Context) (wire.JoinAnswer, Confirm, error) {
	return m.j.Join(ctx, m.a.addr, m.inv, wire.JoinHello{Name: "nas-b"})
}

// mustJoin is like join, but fails the test on error.
func (m *pairFixture) mustJoin(ctx context.Context, t *testing.T) (wire.JoinAnswer, Confirm) {
	t.Helper()
	answer, confirm, err := m.join(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return answer, confirm
}

func TestJoin_ValidInvite(t *testing.T) {
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		var seen wire.JoinRequest
		check := m.a.redeem
		m.a.redeem = func(r wire.JoinRequest) (wire.JoinAnswer, error) {
			seen = r
			return check(r)
		}
		confirmed := certs.ID{}
		m.a.confirm = func(id certs.ID, _ []byte) error {
			confirmed = id
			return nil
		}
		me := wire.JoinHello{Name: "nas-b", Version: "1.3.0"}
		answer, confirm, err := m.j.Join(t.Context(), m.a.addr, m.inv, me)
		if err != nil {
			t.Fatal(err)
		}
		if answer.Name != "nas-a" || seen.Peer != m.j.id || seen.Remote.String() != m.j.addr || seen.Name != "nas-b" {
			t.Errorf("answer %+v to %+v", answer, seen)
		}
		if !confirmed.IsZero() {
			t.Error("confirmed before the joiner has stored anything")
		}
		if err := confirm(t.Context(), nil); err != nil || confirmed != m.j.id {
			t.Errorf("confirmed %s, %v", confirmed, err)
		}
	})
}

func TestJoin_TransfersRecordsAndConsent(t *testing.T) {
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		m.a.records.fill(1, 3000, 800)
		admission, consent := bytes.Repeat([]byte{7}, wire.MaxRecord), bytes.Repeat([]byte{8}, 64)
		check := m.a.redeem
		m.a.redeem = func(r wire.JoinRequest) (wire.JoinAnswer, error) {
			if certs.IDOf(r.Key) != m.j.id {
				t.Errorf("key %x", r.Key)
			}
			answer, err := check(r)
			answer.Admission, answer.Records = admission, m.a.records.All()
			return answer, err
		}
		var got []byte
		m.a.confirm = func(_ certs.ID, b []byte) error {
			got = b
			return nil
		}
		for range 2 { // the second join simulates a retry after a crash
			answer, confirm := m.mustJoin(t.Context(), t)
			if !bytes.Equal(answer.Admission, admission) ||
				len(answer.Records) != 3000 || len(answer.Records[2999]) != 800 {
				t.Errorf("admission of %d bytes, %d records", len(answer.Admission), len(answer.Records))
			}
			if err := confirm(t.Context(), consent); err != nil || !bytes.Equal(got, consent) {
				t.Errorf("consent of %d bytes, %v", len(got), err)
			}
		}
		_, confirm := m.mustJoin(t.Context(), t)
		if err := confirm(t.Context(), consent[1:]); err == nil || errors.Is(err, ErrLost) {
			t.Errorf("consent of 63 bytes: %v", err)
		}
	})
}

func TestJoin_RejectsWrongSecret(t *testing.T) {
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		m.inv.Secret[0] ^= 1
		if _, _, err := m.join(t.Context()); !errors.Is(err, &wire.Refusal{Code: wire.BadProof}) {
			t.Errorf("got %v", err)
		}
	})
}

func TestJoin_RejectsInviterWithoutSecret(t *testing.T) {
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		m.a.redeem = func(wire.JoinRequest) (wire.JoinAnswer, error) { return wire.JoinAnswer{Name: "nas-a"}, nil }
		if _, _, err := m.join(t.Context()); !errors.Is(err, ErrProof) {
			t.Errorf("got %v", err)
		}
	})
}

func TestJoin_ReportsWrongAppliance(t *testing.T) {
	onNet(t, 3, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		m, other := f.newPairFixture(t), f.nodes[2]
		other.inviter(t)
		other.redeem = func(wire.JoinRequest) (wire.JoinAnswer, error) {
			t.Error("another appliance was told about the invite")
			return wire.JoinAnswer{}, nil
		}
		_, _, err := m.j.Join(t.Context(), other.addr, m.inv, wire.JoinHello{Name: "nas-b"})
		if m, ok := errors.AsType[*certs.MismatchError](err); !ok || m.Shown != other.id {
			t.Errorf("got %v", err)
		}
	})
}

// A man in the middle has two connections with different TLS exporter values, so a proof made for
// one is invalid on the other.
func TestJoin_ProofIsBoundToConnection(t *testing.T) {
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		check := m.a.redeem
		var first *wire.JoinRequest
		m.a.redeem = func(r wire.JoinRequest) (wire.JoinAnswer, error) {
			if first == nil {
				first = &r
				return wire.JoinAnswer{}, &wire.Refusal{Code: wire.Busy}
			}
			if bytes.Equal(first.Exporter, r.Exporter) {
				t.Error("two connections export the same key")
			}
			r.Proof = first.Proof // replay the first proof
			return check(r)
		}
		if _, _, err := m.join(t.Context()); !errors.Is(err, &wire.Refusal{Code: wire.Busy}) {
			t.Errorf("first: %v", err)
		}
		if _, _, err := m.join(t.Context()); !errors.Is(err, &wire.Refusal{Code: wire.BadProof}) {
			t.Errorf("second: %v", err)
		}
	})
}

func TestJoin_RetriesAfterLostConfirmation(t *testing.T) {
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		confirmed := 0
		m.a.confirm = func(certs.ID, []byte) error {
			confirmed++
			return nil
		}
		_, confirm := m.mustJoin(t.Context(), t)
		m.set(func() { m.drop = func(simnet.Packet) bool { return true } })
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := confirm(ctx, nil); !errors.Is(err, context.DeadlineExceeded) || confirmed != 0 {
			t.Errorf("got %v, confirmed %d times", err, confirmed)
		}
		m.set(func() { m.drop = nil })
		_, confirm = m.mustJoin(t.Context(), t)
		if err := confirm(t.Context(), nil); err != nil || confirmed != 1 {
			t.Errorf("got %v, confirmed %d times", err, confirmed)
		}
	})
}

func TestJoin_CancelClosesConnection(t *testing.T) {
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		ctx, cancel := context.WithCancel(t.Context())
		_, confirm := m.mustJoin(ctx, t)
		cancel()
		time.Sleep(time.Second)
		if err := confirm(t.Context(), nil); err == nil {
			t.Error("confirmed on a closed connection")
		}
		m.a.joiners.mu.Lock()
		defer m.a.joiners.mu.Unlock()
		if n := len(m.a.joiners.links); n != 0 {
			t.Errorf("%d pairing connections", n)
		}
	})
}

func TestJoin_RequiresOpenInvite(t *testing.T) {
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		m.a.pairing = false
		_, _, err := m.join(t.Context())
		if _, ok := errors.AsType[*UnreachableError](err); !ok || !strings.Contains(err.Error(), "not open for this") {
			t.Errorf("got %v", err)
		}
	})
}

// A host without an invite must not be able to block pairing by holding connections open.
func TestJoin_NotBlockedByIdleConnections(t *testing.T) {
	stranger := identity(t)
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		m.a.confirm = func(certs.ID, []byte) error { return nil }
		other := &quic.Transport{Conn: m.spare}
		defer func() { _ = other.Close() }()
		held := 0
		for second := range 8 {
			for range refuseNetworkAbove {
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				_, err := other.Dial(ctx, m.a.c.Conn.LocalAddr(), stranger.PairClient(m.inv.Inviter), pairConfig())
				if err == nil {
					held++
				}
				cancel()
			}
			time.Sleep(time.Second)
			_, confirm, err := m.join(t.Context())
			if err != nil {
				t.Fatalf("second %d, with %d idle connections: %v", second, held, err)
			}
			if err := confirm(t.Context(), nil); err != nil {
				t.Error(err)
			}
		}
		if held < maxJoining {
			t.Errorf("only %d connections were held", held)
		}
	})
}
