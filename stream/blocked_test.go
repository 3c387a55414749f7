package stream

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// block blocks or unblocks all UDP traffic.
func (f *testNet) block(blocked bool) {
	f.set(func() {
		f.drop = nil
		if blocked {
			f.drop = func(simnet.Packet) bool { return true }
		}
	})
}

// onBlocked blocks UDP and runs test with two members connected by a tunnel.
func onBlocked(t *testing.T, test func(t *testing.T, f *testNet, a, b *node)) {
	t.Helper()
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		f.block(true)
		a, b := f.nodes[0], f.nodes[1]
		if err := query(t, a, b); err != nil {
			t.Fatal(err)
		}
		test(t, f, a, b)
	})
}

// wantTunnelled checks on both sides whether the control connection is tunnelled.
func wantTunnelled(t *testing.T, a, b *node, tunnel bool) {
	t.Helper()
	for _, way := range []struct{ from, to *node }{{a, b}, {b, a}} {
		p, err := way.from.Ping(t.Context(), way.to.id)
		if err != nil || p.TCP != tunnel {
			t.Errorf("%+v, %v; want a tunnel: %v", p, err, tunnel)
		}
		links := way.from.Links()
		if len(links) != 1 || links[0].TCP != tunnel {
			t.Errorf("%+v; want a tunnel: %v", links, tunnel)
		}
	}
}

func TestDial_FallsBackToTunnel(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		f.block(true)
		a, b := f.nodes[0], f.nodes[1]
		begun := time.Now()
		if err := query(t, a, b); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begun); took < handshakeTimeout || took > handshakeTimeout+time.Second {
			t.Errorf("took %v", took)
		}
		wantTunnelled(t, a, b, true)
		if links := a.Links(); links[0].Addr != b.addr {
			t.Errorf("%+v", links)
		}
	})
}

func TestDial_PrefersUDP(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		if err := query(t, a, b); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		wantTunnelled(t, a, b, false)
		if len(f.tcp.conns) != 0 {
			t.Error("TCP was dialled")
		}
	})
}

func TestTunnel_ReplacesBlockedConnection(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		if err := query(t, a, b); err != nil {
			t.Fatal(err)
		}
		f.block(true)
		for range int((meshIdle + 2*handshakeTimeout).Seconds()) { // simulate gossip probes
			b.SendPacket(a.id, []byte("probe"))
			a.SendPacket(b.id, []byte("probe"))
			time.Sleep(time.Second)
		}
		wantTunnelled(t, a, b, true)
	})
}

func TestTunnel_ReturnsToUDP(t *testing.T) {
	onBlocked(t, func(t *testing.T, f *testNet, a, b *node) {
		t.Helper()
		time.Sleep(10 * time.Minute)
		wantTunnelled(t, a, b, true)
		f.block(false)
		time.Sleep(2*udpRetryInterval + drainIdleTime)
		wantTunnelled(t, a, b, false)
		for _, n := range f.nodes {
			if left := len(n.tcpConns.all()); left != 0 {
				t.Errorf("%d TCP connections are left", left)
			}
			if all := n.AllLinks(); len(all) != 1 {
				t.Errorf("%+v", all)
			}
		}
	})
}

func TestTunnel_RunSurvivesReturnToUDP(t *testing.T) {
	onBlocked(t, func(t *testing.T, f *testNet, a, b *node) {
		t.Helper()
		var got bytes.Buffer
		result, want := b.receiveInto(&got), randomBytes(16<<20)
		out, _ := begin(t, a, b)
		defer out.Close()
		if _, err := out.Write(want[:8<<20]); err != nil {
			t.Fatal(err)
		}
		f.block(false)
		time.Sleep(2 * udpRetryInterval)
		wantTunnelled(t, a, b, false)
		if all := a.AllLinks(); len(all) != 2 {
			t.Errorf("the run has lost its connection: %+v", all)
		}
		if _, err := out.Write(want[8<<20:]); err != nil {
			t.Fatal(err)
		}
		if _, err := out.End(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := <-result; err != nil || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("%d bytes of %d, %v", got.Len(), len(want), err)
		}
		out.Close()
		time.Sleep(2 * drainIdleTime)
		if all := a.AllLinks(); len(all) != 1 {
			t.Errorf("%+v", all)
		}
	})
}

func TestTunnel_RunStartsOnTCP(t *testing.T) {
	onBlocked(t, func(t *testing.T, _ *testNet, a, b *node) {
		t.Helper()
		for _, way := range []struct{ from, to *node }{{a, b}, {b, a}} {
			var got bytes.Buffer
			result, begun := way.to.receiveInto(&got), time.Now()
			out, _ := begin(t, way.from, way.to)
			want := randomBytes(8 << 20)
			if _, err := out.Write(want[:4<<20]); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if s := out.Stats(); s.Kind != transfer.TCP || s.Why != "tcp: no answer over udp" {
				t.Errorf("%+v", s)
			}
			if _, err := out.Write(want[4<<20:]); err != nil {
				t.Fatal(err)
			}
			if _, err := out.End(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := <-result; err != nil || !bytes.Equal(got.Bytes(), want) || time.Since(begun) > 5*time.Second {
				t.Errorf("%d bytes of %d in %v, %v", got.Len(), len(want), time.Since(begun), err)
			}
			out.Close()
		}
		if kind, why := a.LanesTo(b.id); kind != transfer.TCP || why != "tcp: no answer over udp" {
			t.Error(kind, why)
		}
		if _, err := a.Measure(t.Context(), b.id, transfer.QUIC, time.Second); !errors.Is(err, errNoUDP) {
			t.Error(err)
		}
	})
}

func TestTunnel_CarriesDataBehindNAT(t *testing.T) {
	onBlocked(t, func(t *testing.T, f *testNet, a, b *node) {
		t.Helper()
		f.tcp.refuse(a.addr) // a dialled the tunnel from behind a NAT
		var got bytes.Buffer
		result := a.receiveInto(&got)
		want := randomBytes(8 << 20)
		if _, err := b.sendAll(t.Context(), a, want, wire.Begin{}); err != nil {
			t.Fatal(err)
		}
		if err := <-result; err != nil || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("%d bytes, %v", got.Len(), err)
		}
	})
}

// Lanes that share a connection must count its traffic against the limit only once.
func TestTunnel_RunGetsFullBandwidthLimit(t *testing.T) {
	onBlocked(t, func(t *testing.T, f *testNet, a, b *node) {
		t.Helper()
		f.tcp.refuse(a.addr)
		result := a.receiveInto(new(bytes.Buffer))
		out, _ := begin(t, b, a)
		defer out.Close()
		limit := transfer.NewLimit()
		limit.SetLimit(1e6)
		out.Limit(limit)
		begun := time.Now()
		out.mustDeliver(t, randomBytes(8e6), nil, nil)
		if took := time.Since(begun); <-result != nil || took < 7*time.Second || took > 9*time.Second {
			t.Errorf("8 MB at 1 MB/s took %v", took)
		}
	})
}

func TestTunnel_QUICOnlyRunFails(t *testing.T) {
	onBlocked(t, func(t *testing.T, _ *testNet, a, b *node) {
		t.Helper()
		a.c.LanePolicy = policy(transfer.QUIC)
		b.receiveInto(new(bytes.Buffer))
		_, err := a.sendAll(t.Context(), b, randomBytes(1), wire.Begin{})
		if no, ok := errors.AsType[*NoUDPError](err); !ok || no.Peer != b.id {
			t.Error(err)
		}
		result := b.receiveInto(new(bytes.Buffer))
		_, err = a.sendAll(t.Context(), b, randomBytes(1), wire.Begin{EstimateBytes: 1})
		if err != nil || <-result != nil {
			t.Errorf("a small run: %v", err)
		}
	})
}

func TestTunnel_ClosesWithConnection(t *testing.T) {
	for name, end := range map[string]func(f *testNet, a, b *node){
		"the TCP connection": func(f *testNet, _, _ *node) { f.tcp.kill() },
		"the connection":     func(_ *testNet, a, b *node) { a.conns.best(b.id).close(wire.CodeNone, "test") },
	} {
		t.Run(name, func(t *testing.T) {
			onBlocked(t, func(t *testing.T, f *testNet, a, b *node) {
				t.Helper()
				end(f, a, b)
				time.Sleep(4 * closeGrace)
				for _, n := range f.nodes {
					if links, tcpConns := len(n.AllLinks()), len(n.tcpConns.all()); links != 0 || tcpConns != 0 {
						t.Errorf("%d links and %d TCP connections are left", links, tcpConns)
					}
				}
				if err := query(t, b, a); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestTunnel_DeliversRemovalReason(t *testing.T) {
	onBlocked(t, func(t *testing.T, f *testNet, a, b *node) {
		t.Helper()
		l := a.conns.best(b.id)
		f.remove(a, "lost")
		b.Disconnect(a.id, wire.CodeRemoved, "lost")
		if l := b.conns.best(a.id); l != nil {
			t.Error("the connection is still open")
		}
		<-l.done()
		if gone, ok := errors.AsType[*RemovedError](classify(b.id, l.cause())); !ok || gone.Why != "lost" {
			t.Error(l.cause())
		}
		time.Sleep(4 * closeGrace) // both sides have a grace period
		if left := len(b.tcpConns.all()); left != 0 {
			t.Errorf("%d TCP connections", left)
		}
		if err := query(t, a, b); err == nil {
			t.Error("a removed member was accepted")
		}
	})
}

func TestTunnel_DeliversGoodbye(t *testing.T) {
	onBlocked(t, func(t *testing.T, _ *testNet, a, b *node) {
		t.Helper()
		l := a.conns.best(b.id)
		b.stop()
		<-l.done()
		if err := classify(b.id, l.cause()); !errors.Is(err, ErrGoodbye) {
			t.Error(err)
		}
	})
}
