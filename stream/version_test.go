package stream

import (
	"bytes"
	"errors"
	"testing"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// Appliances are upgraded one at a time, so adjacent releases must work together.
func TestProtocol_AdjacentVersionsInteroperate(t *testing.T) {
	now := wire.Protocol()
	for name, c := range map[string]struct {
		newer wire.Range
		works bool
	}{
		"the next release": {wire.Range{Min: now.Max, Max: now.Max + 1}, true},
		"the one after it": {wire.Range{Min: now.Max + 1, Max: now.Max + 2}, false},
	} {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				f.nodes[0].protocol = c.newer
				for _, way := range [][2]*node{{f.nodes[0], f.nodes[1]}, {f.nodes[1], f.nodes[0]}} {
					var got bytes.Buffer
					way[1].receiveInto(&got)
					data := randomBytes(5 << 20)
					_, err := way[0].sendAll(t.Context(), way[1], data, wire.Begin{})
					if works := err == nil && bytes.Equal(got.Bytes(), data); works != c.works {
						t.Errorf("%v", err)
					}
					if no, ok := errors.AsType[*wire.ProtocolError](err); !c.works && (!ok || no.Theirs == no.Ours) {
						t.Errorf("refused with %v", err)
					}
				}
			})
		})
	}
}

func TestEndpoint_RefusesOldMemberUntilItsUpgrade(t *testing.T) {
	for name, isDialledByOld := range map[string]bool{"it dials": true, "it is dialled": false} {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				self, old := f.nodes[0], f.nodes[1]
				old.c.Version = "1.2.0+6018cfc7"
				from, to := self, old
				if isDialledByOld {
					from, to = old, self
				}
				if _, err := from.Ping(t.Context(), to.id); !errors.As(err, new(*wire.ProtocolError)) {
					t.Fatalf("Ping = %v, want a mismatch", err)
				}

				self.peers = func(certs.ID) []string { return nil }
				if _, err := self.Ping(t.Context(), old.id); err == nil {
					t.Fatal("the old member is connected")
				}
				if got := self.Incompatible(old.id); got == nil || got.Version != old.c.Version {
					t.Errorf("Incompatible = %v after a dial without an address, want the old version", got)
				}

				old.c.Version = "1.3.0"
				for _, l := range old.conns.of(self.id) {
					l.close(wire.CodeGoodbye, "upgrade")
					old.conns.remove(l)
				}
				if _, err := old.Ping(t.Context(), self.id); err != nil || self.Incompatible(old.id) != nil {
					t.Errorf("after the upgrade: Ping = %v, Incompatible = %v", err, self.Incompatible(old.id))
				}
			})
		})
	}
}

func TestJoin_RefusesOldVersionOnEitherSide(t *testing.T) {
	withPairFixture(t, func(t *testing.T, m *pairFixture) {
		t.Helper()
		_, _, err := m.j.Join(t.Context(), m.a.addr, m.inv, wire.JoinHello{Name: "nas-b", Version: "1.2.0"})
		if no, ok := errors.AsType[*wire.Refusal](err); !ok || no.Code != wire.ProtocolMismatch {
			t.Errorf("old joiner: %v, want a refusal", err)
		}

		redeem := m.a.redeem
		m.a.redeem = func(r wire.JoinRequest) (wire.JoinAnswer, error) {
			answer, err := redeem(r)
			answer.Version = "1.2.0"
			return answer, err
		}
		_, _, err = m.join(t.Context())
		if no, ok := errors.AsType[*wire.ProtocolError](err); !ok || no.Version != "1.2.0" {
			t.Errorf("old inviter: %v, want a mismatch", err)
		}
	})
}
