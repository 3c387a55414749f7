package stream

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/stream/wire"
)

// initial returns a QUIC Initial packet (RFC 9000 section 17.2.2) with a valid header and a random payload.
func initial() []byte {
	b := make([]byte, 1200)
	_, _ = rand.Read(b) // never fails
	b[0] = 0xc3         // long header, Initial, packet number of 4 bytes
	binary.BigEndian.PutUint32(b[1:], 1)
	b[5], b[14] = 8, 8 // lengths of the random connection IDs
	b[23] = 0          // no token
	binary.BigEndian.PutUint16(b[24:], 0x4000|uint16(len(b)-26))
	return b
}

// flood sends n forged Initials in each millisecond until done.
func (f *testNet) flood(done <-chan struct{}, to *node, n int) {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	target, template := to.c.Conn.LocalAddr(), initial()
	for {
		select {
		case <-done:
			return
		case <-tick.C:
		}
		for range n {
			from, data := make(net.IP, 4), bytes.Clone(template)
			_, _ = rand.Read(from)       // never fails
			_, _ = rand.Read(data[6:14]) // new connection ID
			from[0] |= 0x80              // avoid the addresses of the nodes
			_ = f.SendPacket(simnet.Packet{To: target, From: &net.UDPAddr{IP: from, Port: 1024}, Data: data})
		}
	}
}

// dialRepeatedly runs 32 concurrent dial loops from one valid address until ctx ends.
func (f *testNet) dialRepeatedly(ctx context.Context, to *node, stranger *tls.Config) {
	transport := &quic.Transport{Conn: f.spare}
	defer func() { _ = transport.Close() }()
	var all sync.WaitGroup
	for range 32 {
		all.Go(func() {
			for ctx.Err() == nil {
				conn, err := transport.Dial(ctx, to.c.Conn.LocalAddr(), stranger, meshConfig(true))
				if err == nil {
					_ = conn.CloseWithError(0, "")
				}
			}
		})
	}
	all.Wait()
}

func TestGuard_MembersConnectDuringFlood(t *testing.T) {
	skipUnderRace(t)
	stranger := identity(t)
	onNet(t, 3, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, near, far := f.nodes[0], f.nodes[1], f.nodes[2]
		if err := query(t, near, a); err != nil {
			t.Fatal(err)
		}
		before, atRest := runtime.NumGoroutine(), heap()
		ctx, cancel := context.WithCancel(t.Context())
		var attack sync.WaitGroup
		attack.Go(func() { f.flood(ctx.Done(), a, 10) })
		attack.Go(func() { f.dialRepeatedly(ctx, a, stranger.Client(a.id, f.member)) })
		time.Sleep(time.Second)

		start := time.Now()
		mustSucceedWithRetries(t, "a member that was not connected", func() error { return query(t, far, a) })
		mustSucceedWithRetries(t, "one more connection of a member", func() error {
			data, err := near.dialData(t.Context(), near.conns.best(a.id))
			if err == nil {
				data.close(wire.CodeNone, "")
			}
			return err
		})
		goroutines, bytes := runtime.NumGoroutine()-before, heap()-atRest
		t.Logf("connected within %v; the flood costs %d goroutines and %d KiB", time.Since(start), goroutines, bytes>>10)
		if goroutines > 1000 || bytes > 32<<20 {
			t.Errorf("the flood costs %d goroutines and %d bytes", goroutines, bytes)
		}
		cancel()
		attack.Wait()
	})
}

// mustSucceedWithRetries calls try up to four times. The flood also causes legitimate packets to be
// dropped, and a daemon would keep retrying.
func mustSucceedWithRetries(t *testing.T, what string, try func() error) {
	t.Helper()
	var err error
	for range 4 {
		if err = try(); err == nil {
			return
		}
	}
	t.Errorf("%s: %v", what, err)
}

//test:full
func TestGuard_OneNetworkCannotBlockOthers(t *testing.T) {
	skipUnderRace(t)
	stranger := identity(t)
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		ctx, cancel := context.WithCancel(t.Context())
		var attack sync.WaitGroup
		attack.Go(func() { f.dialRepeatedly(ctx, a, stranger.Client(a.id, f.member)) })
		for range 2 {
			time.Sleep(time.Second)
			if err := query(t, b, a); err != nil {
				t.Error(err)
			}
			b.Disconnect(a.id, wire.CodeNone, "")
		}
		cancel()
		attack.Wait()
	})
}

// heap returns the live bytes. A sync.Pool of an earlier test keeps its owner alive for two collections.
func heap() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
