package stream

import (
	"errors"
	"sync"
	"testing"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// serveProtocol1 accepts one connection and resets its greeting, as release 999400e does.
func serveProtocol1(t *testing.T, listener *quic.Listener) {
	t.Helper()
	conn, err := listener.Accept(t.Context())
	if err != nil {
		t.Error(err)
		return
	}
	greeting, err := conn.AcceptStream(t.Context())
	if err != nil {
		t.Error(err)
		return
	}
	newFrameStream(greeting).abandon(wire.CodeProtocol)
}

func TestEndpoint_RejectedGreetingIsIncompatible(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		self, peer := f.nodes[0], f.nodes[1]
		old := &quic.Transport{Conn: f.spare}
		t.Cleanup(func() { _ = old.Close() })
		policy := certs.Policy{Member: f.member, Pairing: peer.c.Pairing}
		listener, err := old.Listen(peer.c.Identity.Server(policy), acceptConfig())
		if err != nil {
			t.Fatal(err)
		}
		var server sync.WaitGroup
		server.Go(func() { serveProtocol1(t, listener) })
		self.peers = func(certs.ID) []string { return []string{f.spare.LocalAddr().String()} }

		_, err = self.Ping(t.Context(), peer.id)
		server.Wait()
		if mismatch, ok := errors.AsType[*wire.ProtocolError](err); !ok || self.Incompatible(peer.id) != mismatch {
			t.Errorf("Ping = %v, Incompatible = %v; want the same mismatch", err, self.Incompatible(peer.id))
		}

		// The upgraded peer connects by itself.
		if _, err := peer.Ping(t.Context(), self.id); err != nil {
			t.Fatal(err)
		}
		if self.Incompatible(peer.id) != nil {
			t.Error("the peer is still incompatible after its upgrade")
		}
	})
}

func TestUnansweredAt_ForgetsDialWithoutAddressOnceOneIsKnown(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		self, peer := f.nodes[0], f.nodes[1]
		self.peers = func(certs.ID) []string { return nil }
		if _, err := self.Ping(t.Context(), peer.id); err == nil || self.UnansweredAt(peer.id).IsZero() {
			t.Fatalf("Ping without an address = %v, want an unanswered dial", err)
		}

		self.peers = func(certs.ID) []string { return []string{f.spare.LocalAddr().String()} }
		if at := self.UnansweredAt(peer.id); !at.IsZero() {
			t.Errorf("UnansweredAt = %v, although the address was never tried", at)
		}
		if _, err := self.Ping(t.Context(), peer.id); err == nil || self.UnansweredAt(peer.id).IsZero() {
			t.Errorf("Ping of a silent address = %v, want an unanswered dial", err)
		}
	})
}
