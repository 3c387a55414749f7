package stream

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// openTCPSink opens a TCP connection from a to a sink on b.
func openTCPSink(t *testing.T, a, b *node) *tcpConn {
	t.Helper()
	c, err := a.dialTCPConn(t.Context(), meshLink(t, a, b), sinkHeader())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.hangUp(c) })
	return c
}

func (n *node) hangUp(c *tcpConn) {
	c.cut()
	n.tcpConns.remove(c)
}

func meshLink(t *testing.T, a, b *node) *link {
	t.Helper()
	if err := query(t, a, b); err != nil {
		t.Fatal(err)
	}
	return a.conns.best(b.id)
}

// rawTLS connects to b with the TLS configuration c, sends input and reads until b closes the
// connection. It returns the bytes received and the elapsed time.
func (f *testNet) rawTLS(t *testing.T, b *node, c *tls.Config, input []byte) (received []byte, took time.Duration) {
	t.Helper()
	begun := time.Now()
	raw, err := f.tcp.dial(t.Context(), netip.MustParseAddrPort("192.0.2.1:1024"), b.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = raw.Close() }()
	conn := tls.Client(raw, c)
	if err := conn.HandshakeContext(t.Context()); err != nil {
		return nil, time.Since(begun)
	}
	_, _ = conn.Write(input) // b may have hung up
	received, _ = io.ReadAll(conn)
	return received, time.Since(begun)
}

func TestTCP_RejectsInvalidClients(t *testing.T) {
	stranger := identity(t)
	for name, c := range map[string]struct {
		config   func(a, b *node) *tls.Config
		input    []byte
		received string // expected reply
		within   time.Duration
	}{
		"a stranger": {func(_, b *node) *tls.Config {
			return stranger.LaneClient(b.id, func(certs.ID) bool { return true })
		}, sinkHeader(), "", handshakeTimeout + time.Second}, // the TLS alert blocks on the unbuffered pipe
		"the protocol of the mesh": {func(a, b *node) *tls.Config {
			return a.c.Identity.Client(b.id, a.c.Member)
		}, sinkHeader(), "", time.Second},
		"no protocol at all": {func(a, b *node) *tls.Config {
			c := a.c.Identity.LaneClient(b.id, a.c.Member)
			c.NextProtos = nil
			return c
		}, sinkHeader(), "", time.Second},
		"another version of lanes": {
			laneOf, []byte{9, byte(wire.KindLane)}, string([]byte{byte(wire.CodeProtocol)}), 2 * time.Second,
		},
		"a session": {
			laneOf, []byte{wire.StreamMark, byte(wire.KindSession)}, string([]byte{byte(wire.CodeProtocol)}), 2 * time.Second,
		},
		"a lane of no session": {
			laneOf, wire.LaneHeader(wire.Bytes16{1}), string([]byte{byte(wire.CodeUnknown)}), 2 * time.Second,
		},
		"more than a header": {
			laneOf, append(wire.LaneHeader(wire.Bytes16{1}), make([]byte, 1<<10)...),
			string([]byte{byte(wire.CodeUnknown)}), 2 * time.Second,
		},
		"half a header": {laneOf, wire.LaneHeader(wire.Bytes16{1})[:9], "", headerTimeout + time.Second},
		"silence":       {laneOf, nil, "", headerTimeout + time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				a, b := f.nodes[0], f.nodes[1]
				received, took := f.rawTLS(t, b, c.config(a, b), c.input)
				if string(received) != c.received || took > c.within {
					t.Errorf("received %x, want %x, after %v", received, c.received, took)
				}
				synctest.Wait()
				if left := len(b.tcpConns.open); left != 0 {
					t.Errorf("%d peers have TCP connections", left)
				}
			})
		})
	}
}

func laneOf(a, b *node) *tls.Config { return a.c.Identity.LaneClient(b.id, a.c.Member) }

func TestTCP_SlowHandshakeTimesOut(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		begun := time.Now()
		raw, err := f.tcp.dial(t.Context(), netip.MustParseAddrPort("192.0.2.1:1024"), f.nodes[1].addr)
		if err != nil {
			t.Fatal(err)
		}
		for err == nil { // send a long TLS record at one byte per second
			_, err = raw.Write([]byte{22, 3, 1, 0x40, 0, 1}[:1])
			time.Sleep(time.Second)
		}
		if took := time.Since(begun); took > handshakeTimeout+2*time.Second {
			t.Errorf("connection stayed open for %v", took)
		}
	})
}

// The clients go silent, so their handshakes stay open until they time out.
func TestTCP_IdleFloodDoesNotBlockMembers(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		l := meshLink(t, a, b)
		open := 0
		for second := range 10 {
			for i := range 200 {
				from := netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, byte(second), byte(i), 1}), 1024)
				raw, err := f.tcp.dial(t.Context(), from, b.addr)
				if err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if _, err := raw.Write([]byte{22}); err == nil {
					open++
				}
			}
			c, err := a.dialTCPConn(t.Context(), l, sinkHeader())
			if err != nil {
				t.Fatalf("second %d, after accepting %d non-members: %v", second, open, err)
			}
			a.hangUp(c)
			time.Sleep(time.Second)
		}
		if open > 10*refuseAbove+maxTCPHandshakes {
			t.Errorf("accepted %d of 2000 non-members", open)
		}
	})
}

func TestTCP_RemovalClosesConnections(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		c := openTCPSink(t, a, b)
		if _, err := c.Write([]byte("data")); err != nil {
			t.Fatal(err)
		}
		f.remove(a, "lost")
		b.Disconnect(a.id, wire.CodeRemoved, "lost")
		if _, err := c.Read(make([]byte, 1)); err == nil {
			t.Error("the connection is still open")
		}
		if _, err := a.dialTCPConn(t.Context(), a.conns.best(b.id), sinkHeader()); err == nil {
			t.Error("a removed member dialled again")
		}
	})
}

func TestTCP_RechecksMembershipAfterHandshake(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		l, asked := meshLink(t, a, b), 0
		b.c.Member = func(id certs.ID) bool { // remove a after the handshake's check
			asked++
			return id != a.id || asked == 1
		}
		if _, err := a.dialTCPConn(t.Context(), l, sinkHeader()); err == nil {
			t.Error("a removed member was accepted")
		}
		if len(b.tcpConns.open) != 0 {
			t.Error("a removed member's connection was registered")
		}
	})
}

func TestTCP_LimitsConnectionsPerPeer(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		l := meshLink(t, a, b)
		for i := range maxConns {
			c := &tcpConn{peer: a.id, raw: closedConn{}}
			if err := b.tcpConns.add(c); err != nil {
				t.Fatal(i, err)
			}
		}
		if _, err := a.dialTCPConn(t.Context(), l, sinkHeader()); err == nil {
			t.Error("a connection above the limit was accepted")
		}
	})
}

// closedConn is a placeholder that supports only Close.
type closedConn struct{ net.Conn }

func (closedConn) Close() error { return nil }

func TestTCP_DialErrorNamesAddress(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		l := meshLink(t, a, b)
		f.tcp.refuse(b.addr)
		_, err := a.dialTCPConn(t.Context(), l, sinkHeader())
		u, ok := errors.AsType[*UnreachableError](err)
		if !ok || len(u.Tried) != 1 || u.Tried[0] != (Attempt{Addr: b.addr, Why: "refused"}) {
			t.Errorf("%v", err)
		}
		_, err = f.nodes[1].dialTCPConn(cancelled(t), b.conns.best(a.id), sinkHeader())
		if !errors.Is(err, context.Canceled) {
			t.Errorf("dial with a cancelled context: %v", err)
		}
	})
}

func cancelled(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

func TestTCP_NotDialledWhenDisabled(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		if _, err := a.Measure(t.Context(), b.id, transfer.TCP, time.Second); !errors.Is(err, errNoTCP) {
			t.Error(err)
		}
	})
}

func TestTCP_ShutdownClosesConnections(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		c := openTCPSink(t, f.nodes[0], f.nodes[1])
		f.nodes[1].stop()
		if _, err := c.Read(make([]byte, 1)); err == nil || strings.Contains(err.Error(), "timeout") {
			t.Error(err)
		}
	})
}
