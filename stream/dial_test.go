package stream

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

func TestDial_ErrorListsAllAddresses(t *testing.T) {
	onNet(t, 3, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		a.peers = func(certs.ID) []string { return []string{"10.9.9.9:7945", c.addr, "nonsense"} }
		start := time.Now()
		_, err := a.Query(t.Context(), b.id, wire.Query{Kind: wire.QueryInfo})
		u, ok := errors.AsType[*UnreachableError](err)
		if !ok || u.Peer != b.id || len(u.Tried) != 3 {
			t.Fatalf("got %v", err)
		}
		text := err.Error()
		wrongPeer := c.addr + " (answered by appliance " + c.id.Short() + ")"
		for _, want := range []string{"10.9.9.9:7945 (timeout 5s)", wrongPeer, "nonsense (", "missing port"} {
			if !strings.Contains(text, want) {
				t.Errorf("%q lacks %q", text, want)
			}
		}
		if took := time.Since(start); took > handshakeTimeout+time.Second {
			t.Errorf("took %v", took)
		}
		a.peers = func(certs.ID) []string { return nil }
		_, err = a.Query(t.Context(), b.id, wire.Query{Kind: wire.QueryInfo})
		if err == nil || !strings.Contains(err.Error(), "no known address") {
			t.Errorf("got %v", err)
		}
	})
}

func TestDial_SkipsUnresponsiveAddress(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		a.peers = func(certs.ID) []string { return []string{"10.9.9.9:7945", b.addr, b.addr} }
		start := time.Now()
		if _, err := a.Query(t.Context(), b.id, wire.Query{Kind: wire.QueryInfo}); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(start); took > time.Second {
			t.Errorf("took %v", took)
		}
		time.Sleep(time.Minute)
		if n := len(b.conns.of(a.id)); n != 1 {
			t.Errorf("%d connections", n)
		}
	})
}

func TestDial_UsesIncomingConnection(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		a.peers = func(certs.ID) []string { return []string{"10.9.9.9:7945"} } // stale address
		start := time.Now()
		asked := make(chan error, 1)
		go func() { asked <- query(t, a, b) }()
		time.Sleep(time.Second)
		if err := query(t, b, a); err != nil {
			t.Fatal(err)
		}
		if err := <-asked; err != nil || time.Since(start) > 2*time.Second {
			t.Errorf("%v after %v", err, time.Since(start))
		}
		time.Sleep(2 * handshakeTimeout)
		if err := query(t, a, b); err != nil {
			t.Errorf("once the dial has failed: %v", err)
		}
	})
}

func TestDial_RetriesAfterSharedFailure(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		var there atomic.Bool
		var dials atomic.Int64
		a.peers = func(certs.ID) []string {
			dials.Add(1)
			if there.Load() {
				return []string{b.addr}
			}
			return []string{"10.9.9.9:7945"} // unreachable
		}
		first := make(chan error, 1)
		go func() { first <- query(t, a, b) }()
		time.Sleep(handshakeTimeout - time.Second)
		joined := make(chan error, 100)
		for range cap(joined) {
			go func() { joined <- query(t, a, b) }()
		}
		there.Store(true)
		if _, ok := errors.AsType[*UnreachableError](<-first); !ok {
			t.Error("the first caller did not get an UnreachableError")
		}
		for range cap(joined) {
			if err := <-joined; err != nil {
				t.Error(err)
			}
		}
		if n := dials.Load(); n != 2 {
			t.Errorf("%d dials", n)
		}
	})
}

// The first dial is at each of its stages when the peer stores a pairing.
func TestDial_RetriesAfterSharedRefusal(t *testing.T) {
	for age := latency / 2; age < 8*latency; age += latency {
		onNet(t, 2, latency, func(t *testing.T, f *testNet) {
			t.Helper()
			a, b := f.nodes[0], f.nodes[1]
			f.set(func() { delete(f.members, a.id) })
			a.c.Member = func(certs.ID) bool { return true }
			first := make(chan error, 1)
			go func() { first <- query(t, a, b) }()
			time.Sleep(age)
			f.set(func() { f.members[a.id] = true })
			if err := query(t, a, b); err != nil {
				t.Errorf("with a dial of %v ago: %v", age, err)
			}
			if err := <-first; err != nil && !errors.As(err, new(*RemovedError)) {
				t.Errorf("the first query failed, and not by a refusal: %v", err)
			}
		})
	}
}

func TestDial_RetriesOnlyOnce(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		a.peers = func(certs.ID) []string { return []string{"10.9.9.9:7945"} }
		start := time.Now()
		took := make(chan time.Duration, 3)
		ask := func() {
			if err := query(t, a, b); err == nil {
				t.Error("query to an unreachable peer succeeded")
			}
			took <- time.Since(start)
		}
		go ask()
		for range 2 {
			time.Sleep(time.Second)
			go ask()
		}
		for _, want := range []time.Duration{handshakeTimeout, 2 * handshakeTimeout, 2 * handshakeTimeout} {
			if got := <-took; got.Round(time.Second) != want {
				t.Errorf("ended after %v, want %v", got, want)
			}
		}
	})
}

func TestRedial_UsesNewAddresses(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		var known atomic.Value
		known.Store("10.9.9.9:7945")
		a.peers = func(certs.ID) []string { return []string{known.Load().(string)} } //nolint:errcheck // it holds strings
		asked := make(chan error, 1)
		start := time.Now()
		go func() { asked <- query(t, a, b) }()
		time.Sleep(time.Second)
		known.Store(b.addr)
		a.Redial(b.id)
		if err := <-asked; err != nil || time.Since(start) > 2*time.Second {
			t.Errorf("%v after %v", err, time.Since(start))
		}
	})
}
