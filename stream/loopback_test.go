package stream

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// trackingListener is a real TCP listener that records the connections it accepts.
type trackingListener struct {
	net.Listener
	mu    sync.Mutex
	conns []net.Conn
}

func (d *trackingListener) Accept() (net.Conn, error) {
	conn, err := d.Listener.Accept()
	if err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.conns = append(d.conns, conn)
	}
	return conn, err
}

// closeAccepted closes the accepted connections and returns their number.
func (d *trackingListener) closeAccepted() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := len(d.conns)
	for _, c := range d.conns {
		_ = c.Close()
	}
	d.conns = nil
	return n
}

// bothPorts listens on a port of 127.0.0.1 that is free for UDP and for TCP.
func bothPorts(tb testing.TB) (net.PacketConn, *trackingListener) {
	tb.Helper()
	for range 100 {
		tcp, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			tb.Fatal(err)
		}
		udp, err := net.ListenPacket("udp", tcp.Addr().String())
		if err != nil {
			_ = tcp.Close()
			continue
		}
		tb.Cleanup(func() { _, _ = udp.Close(), tcp.Close() })
		return udp, &trackingListener{Listener: tcp}
	}
	tb.Fatal("no port is free for both")
	return nil, nil
}

// onSockets runs two members on real UDP and TCP sockets. It also returns the listener of b.
func onSockets(tb testing.TB) (a, b *node, listener *trackingListener) {
	tb.Helper()
	f := &testNet{t: tb, members: make(map[certs.ID]bool), removed: make(map[certs.ID]string)}
	for range 2 {
		id, udp := identity(tb), net.PacketConn(nil)
		udp, listener = bothPorts(tb)
		f.members[id.ID()] = true
		f.attach(id, udp)
		f.nodes[len(f.nodes)-1].c.TCP = listener
	}
	for _, n := range f.nodes {
		n.run()
		tb.Cleanup(n.halt)
	}
	return f.nodes[0], f.nodes[1], listener
}

func policy(p transfer.Kind) func(certs.ID) transfer.Kind {
	return func(certs.ID) transfer.Kind { return p }
}

//test:full
//test:race
func TestLoopback_Run(t *testing.T) {
	size := 64 << 20
	if raceEnabled {
		size = 8 << 20
	}
	for _, p := range []transfer.Kind{transfer.Any, transfer.TCP} {
		t.Run(p.String(), func(t *testing.T) {
			noLeaks(t)
			a, b, _ := onSockets(t)
			a.c.LanePolicy = policy(p)
			var got bytes.Buffer
			result, want := b.receiveInto(&got), randomBytes(size)
			out, _ := begin(t, a, b)
			defer out.Close()
			if _, err := out.Write(want); err != nil {
				t.Fatal(err)
			}
			// Write returns once the data is queued, possibly before any is sent.
			eventually(t, "all data to be sent", func() bool { return out.Stats().DataBytes >= int64(size) })
			stats := out.Stats()
			if _, err := out.End(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := <-result; err != nil || !bytes.Equal(got.Bytes(), want) {
				t.Errorf("%d bytes, %v", got.Len(), err)
			}
			t.Logf("%+v", stats)
			if stats.Replaced != 0 || p == transfer.TCP && (stats.Kind != transfer.TCP) {
				t.Errorf("%+v", stats)
			}
		})
	}
}

func TestLoopback_Measure(t *testing.T) {
	for _, kind := range []transfer.Kind{transfer.QUIC, transfer.TCP} {
		t.Run(kind.String(), func(t *testing.T) {
			noLeaks(t)
			a, b, _ := onSockets(t)
			m, err := a.Measure(t.Context(), b.id, kind, 200*time.Millisecond)
			if err != nil {
				t.Fatal(err)
			}
			if m.Bytes < sinkBuffer {
				t.Errorf("sent %d bytes, want at least one buffer", m.Bytes)
			}
			if m.Kind != kind || m.Took <= 0 || m.RTT <= 0 || m.Packets <= 0 || m.Congestion == "" {
				t.Errorf("%+v", m)
			}
		})
	}
}

// On a busy machine, the time can be up before the first write.
func TestWriteRandom_WritesAtLeastOnce(t *testing.T) {
	if sent, err := writeRandom(t.Context(), io.Discard, nil, 0); err != nil || sent != sinkBuffer {
		t.Errorf("sent %d bytes (%v), want %d", sent, err, sinkBuffer)
	}
}

// noLeaks fails the test if any of its goroutines is still running a minute after it ends.
func noLeaks(t *testing.T) {
	t.Helper()
	t.Cleanup(func() {
		begun, err := time.Now(), goleak.Find()
		for err != nil && time.Since(begun) < time.Minute {
			err = goleak.Find()
		}
		if err != nil {
			t.Error(err)
		}
	})
}

func TestTCPLane_ReportsKernelStats(t *testing.T) {
	a, b, _ := onSockets(t)
	c, err := a.dialTCPConn(t.Context(), meshLink(t, a, b), sinkHeader())
	if err != nil {
		t.Fatal(err)
	}
	la := a.newTCPLane(c)
	defer la.Cut()
	if _, err := la.Write(make([]byte, 1<<20)); err != nil {
		t.Fatal(err)
	}
	if err := la.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if _, err := wire.Expect[wire.Answer](c); err != nil {
		t.Fatal(err)
	}
	s := la.Line()
	countsOK := s.Bytes >= 1<<20 && s.Bytes <= 2<<20 && s.Packets >= 2 && s.Lost <= s.Packets
	if !countsOK || s.RTT <= 0 || s.LeastRTT <= 0 || s.Congestion == "" {
		t.Errorf("%+v", s)
	}
}

func TestTCPLane_ReplacedAfterClose(t *testing.T) {
	a, b, listener := onSockets(t)
	a.c.LanePolicy = overTCP
	var got bytes.Buffer
	result, want := b.receiveInto(&got), randomBytes(16<<20)
	out, _ := begin(t, a, b)
	defer out.Close()
	cut := 0
	for part := range slices.Chunk(want, 4<<20) {
		if _, err := out.Write(part); err != nil {
			t.Fatal(err)
		}
		cut += listener.closeAccepted()
	}
	cut += listener.closeAccepted()
	if _, err := out.End(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := <-result; err != nil || !bytes.Equal(got.Bytes(), want) {
		t.Errorf("%d bytes, %v", got.Len(), err)
	}
	t.Logf("%d closed: %+v", cut, out.Stats())
	if cut == 0 || out.Stats().Replaced == 0 {
		t.Errorf("%d connections closed, %d lanes replaced", cut, out.Stats().Replaced)
	}
}

func TestTCPLane_DetectsCloseWhileIdle(t *testing.T) {
	a, b, listener := onSockets(t)
	a.c.LanePolicy = overTCP
	b.receiveInto(new(bytes.Buffer))
	out, _ := begin(t, a, b)
	defer out.Close()
	if _, err := out.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "lanes", func() bool { return out.Stats().Conns >= 2 }) // a high RTT opens more
	listener.closeAccepted()
	eventually(t, "replacement", func() bool { return out.Stats().Replaced >= 2 })
	if _, err := out.End(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestTCPLane_RemovalEndsRun(t *testing.T) {
	for _, side := range []string{"source", "target"} {
		t.Run("by the "+side, func(t *testing.T) {
			a, b, _ := onSockets(t)
			a.c.LanePolicy = overTCP
			ended := make(chan error, 1)
			b.receive = func(ctx context.Context, in *Inbound) { ended <- receiveAll(ctx, in, io.Discard) }
			out, _ := begin(t, a, b)
			defer out.Close()
			if _, err := out.Write(randomBytes(16 << 20)); err != nil {
				t.Fatal(err)
			}
			at, gone := a, b
			if side == "target" {
				at, gone = b, a
			}
			a.net.set(func() { delete(a.net.members, gone.id) })
			at.Disconnect(gone.id, wire.CodeRemoved, "lost")
			if _, err := out.End(t.Context()); err == nil {
				t.Error("the source succeeded after the removal")
			}
			if err := <-ended; err == nil {
				t.Error("the target succeeded after the removal")
			}
			for _, n := range a.net.nodes {
				eventually(t, "no TCP connections", func() bool { return len(n.tcpConns.all()) == 0 })
			}
		})
	}
}

// eventually polls a condition and fails the test if it is still false after a minute.
func eventually(t *testing.T, what string, is func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !is(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}
