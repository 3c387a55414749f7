package gossip

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"btrmesh/certs"
)

var senderAddr = netip.MustParseAddrPort("203.0.113.9:7945")

// encodeMessage encodes a memberlist message as MessagePack from alternating keys and values.
func encodeMessage(kind message, fields ...any) []byte {
	b := []byte{byte(kind), 0x80 | byte(len(fields)/2)}
	for _, f := range fields {
		switch f := f.(type) {
		case string:
			b = append(append(b, 0xd9, byte(len(f))), f...)
		case []byte:
			b = append(binary.BigEndian.AppendUint16(append(b, 0xda), uint16(len(f))), f...)
		case int:
			b = binary.BigEndian.AppendUint32(append(b, 0xce), uint32(f))
		}
	}
	return b
}

func alive(name string, incarnation int, host, meta []byte) []byte {
	return encodeMessage(msgAlive, "Incarnation", incarnation, "Node", name, "Addr", host, "Port", placeholderPort,
		"Meta", meta, "Vsn", []byte{1, 5, 2, delegateVersion, delegateVersion, delegateVersion})
}

// inject delivers a packet to node 0 as if the member from had sent it.
func (s *sim) inject(from certs.ID, b []byte) {
	s.node(0).g.Packet(from, senderAddr, append([]byte{1, 2, 3, 0, 0, 0, 0, 0}, b...))
	synctest.Wait()
}

// newPartialMesh returns a mesh of four members, of which only the first three run.
func newPartialMesh(t *testing.T) *sim {
	t.Helper()
	s := newSim(t, 4)
	t.Cleanup(s.stopAll)
	for i := range 3 {
		s.start(i)
	}
	s.until(time.Minute, s.converged)
	return s
}

func TestGossip_RejectsMalformedAlive(t *testing.T) {
	stranger, quiet := testID(99), testID(3)
	host := []byte(placeholderIP())
	for name, b := range map[string][]byte{
		"non-member":         alive(stranger.String(), 7, host, nil),
		"name is not an ID":  alive("../../canary\n", 7, host, nil),
		"lowercase ID":       alive(string(bytes.ToLower([]byte(quiet.String()))), 7, host, nil),
		"real address":       alive(quiet.String(), 7, []byte{10, 0, 0, 1}, nil),
		"oversized metadata": alive(quiet.String(), 7, host, make([]byte, 513)),
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				t.Helper()
				s := newPartialMesh(t)
				s.inject(s.ids[1], b)
				time.Sleep(time.Second)
				for _, n := range s.all() {
					for _, id := range []certs.ID{stranger, quiet} {
						if n.g.Answering()[id] {
							t.Errorf("%s answers", id.Short())
						}
					}
				}
				s.wantNoFalseDeaths()
			})
		})
	}
}

func TestGossip_ProbeCorrectsForgedAlive(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newPartialMesh(t)
		s.inject(s.ids[1], alive(s.ids[3].String(), 7, placeholderIP(), nil))
		if !s.node(0).g.Answering()[s.ids[3]] {
			t.Error("a well-formed alive message was ignored, so the rejection tests prove nothing")
		}
		s.until(2*medianDetection, s.converged)
	})
}

func TestGossip_RefutesForgedDeath(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newPartialMesh(t)
		s.inject(s.ids[1], encodeMessage(msgDead, "Incarnation", 1, "Node", s.ids[2].String(), "From", s.ids[1].String()))
		if s.node(0).g.Answering()[s.ids[2]] {
			t.Error("a well-formed dead message was ignored")
		}
		s.until(5*time.Second, s.converged)
	})
}

func TestPacket_IgnoresNonMembersAndOtherMeshes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newPartialMesh(t)
		s.inject(testID(99), alive(s.ids[3].String(), 7, placeholderIP(), nil))
		// This packet is from a member but lacks the mesh prefix.
		s.node(0).g.Packet(s.ids[1], senderAddr, alive(s.ids[3].String(), 7, placeholderIP(), nil))
		synctest.Wait()
		if s.node(0).g.Answering()[s.ids[3]] {
			t.Error("the alive message was accepted")
		}
	})
}

func TestPacket_ToleratesGarbage(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newPartialMesh(t)
		for i := range 2000 {
			b := make([]byte, i%300)
			for j := range b {
				b[j] = byte(s.float() * 256)
			}
			if i%2 == 0 && len(b) > 0 {
				b[0] = byte(i % 14)
			}
			s.inject(s.ids[1], b)
		}
		time.Sleep(time.Minute)
		s.until(time.Second, s.converged)
		s.wantNoFalseDeaths()
	})
}

func TestGossip_RecoversFromRecordFlood(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newPartialMesh(t)
		n := s.node(0)
		n.records.block(time.Second)
		for i := range 3000 {
			s.inject(s.ids[1], []byte{byte(msgUser), 1, byte(i), byte(i >> 8)})
		}
		s.spread(2, "sent during the flood", time.Minute)
		if taken := len(n.records.list()); taken > 2*maxQueuedRecords {
			t.Errorf("%d records were queued", taken)
		}
		s.wantNoFalseDeaths()
	})
}

func TestAnswering_ExcludesRemovedMember(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newConverged(t, 4)
		s.remove(3)
		changes := len(s.node(0).changesFor(s.ids[3]))
		for range 60 {
			for _, n := range s.all()[:3] {
				if n.g.Answering()[s.ids[3]] {
					t.Fatal("a removed member is reported as reachable")
				}
			}
			time.Sleep(time.Second)
		}
		if got := len(s.node(0).changesFor(s.ids[3])); got != changes {
			t.Error("Changed was called for a removed member")
		}
		s.readmit(3)
		took := s.until(time.Minute, s.converged)
		t.Logf("a member again after %s", took)
	})
}

func TestTransport_UnknownDestinations(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newPartialMesh(t)
		tr := s.node(0).g.transport
		for _, name := range []string{"", "nobody", testID(99).String(), s.ids[3].String()} {
			if _, err := tr.WriteToAddress([]byte{0}, memberlist.Address{Name: name}); err != nil {
				t.Errorf("to %q: %v", name, err)
			}
		}
		begin := time.Now()
		for _, name := range []string{"", testID(99).String()} {
			if _, err := tr.DialAddressTimeout(memberlist.Address{Name: name}, time.Hour); err == nil ||
				time.Since(begin) > 0 {
				t.Errorf("dialled %q in %s: %v", name, time.Since(begin), err)
			}
		}
	})
}

func TestStream_ConcurrencyLimit(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newPartialMesh(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		refused := 0
		for range maxStreams + 5 {
			conn, err := s.node(1).OpenGossip(ctx, s.ids[0])
			if err != nil {
				t.Fatal(err)
			}
			_ = conn.SetReadDeadline(time.Now().Add(time.Millisecond))
			if _, err := conn.Read(make([]byte, 1)); errors.Is(err, io.EOF) {
				refused++
			}
		}
		if refused != 5 {
			t.Errorf("%d streams refused, want 5", refused)
		}
		time.Sleep(streamTimeout)
		s.wantNoFalseDeaths()
	})
}
