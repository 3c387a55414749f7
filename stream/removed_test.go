package stream

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// remove makes every other node treat gone as removed from the mesh.
func (f *testNet) remove(gone *node, why string) {
	f.set(func() {
		delete(f.members, gone.id)
		f.removed[gone.id] = why
	})
}

// forbidRequests fails the test if anything reaches n's handler.
func (n *node) forbidRequests(t *testing.T) {
	t.Helper()
	n.answer = func(context.Context, certs.ID, wire.Query) (wire.Answer, error) {
		t.Error("unexpected query")
		return wire.Answer{}, nil
	}
	n.receive = func(context.Context, *Inbound) { t.Error("unexpected offer") }
	n.packet = func(certs.ID, netip.AddrPort, []byte) { t.Error("unexpected packet") }
	n.gossip = func(certs.ID, net.Conn) { t.Error("unexpected gossip stream") }
	n.records.merge = func(context.Context, [][]byte) error {
		t.Error("unexpected records")
		return nil
	}
}

func TestRemoval_ReasonReturnedByEveryCall(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		gone, b := f.nodes[0], f.nodes[1]
		b.forbidRequests(t)
		f.remove(gone, "removed by nas-c: sold")
		for name, use := range map[string]func() error{
			"query":   func() error { return query(t, gone, b) },
			"offer":   func() error { _, _, err := gone.Offer(t.Context(), b.id, testOffer()); return err },
			"gossip":  func() error { _, err := gone.OpenGossip(t.Context(), b.id); return err },
			"records": func() error { return gone.SyncRecords(t.Context(), b.id) },
			"ping":    func() error { _, err := gone.Ping(t.Context(), b.id); return err },
		} {
			err := use()
			if r, ok := errors.AsType[*RemovedError](err); !ok || r.Peer != b.id || r.Why != "removed by nas-c: sold" {
				t.Errorf("%s: %v", name, err)
			}
		}
		if err := query(t, b, gone); !errors.Is(err, certs.ErrNotMember) {
			t.Errorf("dialled a removed peer: %v", err)
		}
	})
}

func TestRemoval_PeerDataIsNotRead(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		gone, b := f.nodes[0], f.nodes[1]
		b.forbidRequests(t)
		f.remove(gone, "lost")
		addr := net.UDPAddrFromAddrPort(netip.MustParseAddrPort(b.addr))
		conn, err := gone.transport.Dial(t.Context(), addr, gone.c.Identity.Client(b.id, gone.c.Member), meshConfig(true))
		if err != nil {
			t.Fatal(err)
		}
		l := newLink(conn, b.id, true) // send without waiting for a greeting
		_ = l.sendPacket([]byte("datagram"))
		_ = l.sendLargePacket(make([]byte, 3000))
		kinds := []wire.StreamKind{wire.KindGreet, wire.KindQuery, wire.KindSession, wire.KindGossip, wire.KindRecords}
		for _, kind := range kinds {
			if w, err := openFrameStream(t.Context(), l, kind); err == nil {
				_ = w.send(gone.greeting())
			}
		}
		time.Sleep(time.Second)
		if r, ok := errors.AsType[*RemovedError](classify(b.id, l.cause())); !ok || r.Why != "lost" {
			t.Errorf("closed with %v", l.cause())
		}
	})
}

func TestRemoval_ReasonIsTruncatedAndQuoted(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		gone, b := f.nodes[0], f.nodes[1]
		f.remove(gone, "\x1b[31m"+strings.Repeat("ä", 1000)+"\xff")
		err := query(t, gone, b)
		r, ok := errors.AsType[*RemovedError](err)
		if !ok || len(r.Why) > wire.MaxWhy || len(r.Why) < wire.MaxWhy-2 || strings.ContainsRune(err.Error(), '\x1b') {
			t.Errorf("%d bytes: %v", len(r.Why), err)
		}
	})
}

// cutDuring starts a run from a to b, calls cut and returns the errors of both sides.
func cutDuring(t *testing.T, a, b *node, cut func()) (source, target error) {
	t.Helper()
	result := b.receiveInto(new(bytes.Buffer))
	out, _ := begin(t, a, b)
	defer out.Close()
	cut()
	for source == nil {
		_, source = out.Write(randomBytes(mib))
	}
	return source, <-result
}

func TestRemoval_EndsActiveRun(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		gone, b := f.nodes[0], f.nodes[1]
		source, target := cutDuring(t, gone, b, func() {
			f.remove(gone, "lost")
			b.Disconnect(gone.id, wire.CodeRemoved, "removed by nas-b: lost")
		})
		if r, ok := errors.AsType[*RemovedError](source); !ok || r.Why != "removed by nas-b: lost" {
			t.Errorf("source got %v", source)
		}
		if !errors.Is(target, ErrLost) {
			t.Errorf("target got %v", target)
		}
	})
}

func TestDisconnect_EndsRunOfNonMember(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		source, target := cutDuring(t, a, b, func() {
			f.set(func() { delete(f.members, a.id) })
			b.Disconnect(a.id, wire.CodeRemoved, "removed")
		})
		if r, ok := errors.AsType[*RemovedError](source); !ok || r.Peer != b.id {
			t.Errorf("source got %v", source)
		}
		if !errors.Is(target, ErrLost) {
			t.Errorf("target got %v", target)
		}
	})
}

func TestServe_ChecksMembershipPerStream(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		if _, err := a.Query(t.Context(), b.id, wire.Query{Kind: wire.QueryInfo}); err != nil {
			t.Fatal(err)
		}
		asked := false
		b.answer = func(context.Context, certs.ID, wire.Query) (wire.Answer, error) {
			asked = true
			return wire.Answer{}, nil
		}
		// Only b knows about the removal.
		b.c.Member = func(id certs.ID) bool { return id != a.id }
		_, err := a.Query(t.Context(), b.id, wire.Query{Kind: wire.QueryInfo})
		if _, ok := errors.AsType[*RemovedError](err); !ok || asked {
			t.Errorf("query: %v, asked %v", err, asked)
		}
	})
}
