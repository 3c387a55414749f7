package stream

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// tunnelTo opens the TCP connection for a tunnel from a to b, without starting QUIC on it.
func (f *testNet) tunnelTo(t *testing.T, a, b *node) *tcpConn {
	t.Helper()
	c, err := a.tryTCPConn(t.Context(), b.id, netip.MustParseAddrPort(b.addr), tunnelHeader())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.cut)
	return c
}

func TestTunnel_ClosesOnInvalidInput(t *testing.T) {
	for name, input := range map[string][]byte{
		"an empty packet":    {0, 0},
		"a packet too large": {0xff, 0xff},
		"one byte too large": {0x05, 0xad},
		"half a packet":      {0, 9, 1},
		"noise":              append([]byte{0, 9}, "not quic!"...),
		"silence":            nil,
	} {
		t.Run(name, func(t *testing.T) {
			onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				a, b := f.nodes[0], f.nodes[1]
				begun, c := time.Now(), f.tunnelTo(t, a, b)
				if _, err := c.Write(input); err != nil {
					t.Fatal(err)
				}
				_, _ = io.Copy(io.Discard, c)
				if took := time.Since(begun); took > handshakeTimeout+2*time.Second {
					t.Errorf("connection stayed open for %v", took)
				}
				c.cut()
				time.Sleep(4 * closeGrace)
				if left := len(b.tcpConns.all()); left != 0 {
					t.Errorf("%d TCP connections", left)
				}
			})
		})
	}
}

func TestTunnel_RejectsOtherMember(t *testing.T) {
	onBothNets(t, 3, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b, other := f.nodes[0], f.nodes[1], f.nodes[2]
		tun := newTunnel(f.tunnelTo(t, a, b))
		defer tun.end()
		ctx, cancel := context.WithTimeout(t.Context(), handshakeTimeout)
		defer cancel()
		l, err := other.dialLink(ctx, tun.transport, b.id, tun.tcpConn.RemoteAddr())
		if err == nil {
			t.Errorf("another member connected through the tunnel to %v", l.peer)
		}
		if len(b.AllLinks()) != 0 {
			t.Error("the other member's connection was registered")
		}
	})
}

func TestTunnel_CarriesOneConnection(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		tun := newTunnel(f.tunnelTo(t, a, b))
		defer tun.end()
		ctx, cancel := context.WithTimeout(t.Context(), handshakeTimeout)
		defer cancel()
		for i := range 2 {
			_, err := a.dialLink(ctx, tun.transport, b.id, tun.tcpConn.RemoteAddr())
			if (err == nil) != (i == 0) {
				t.Errorf("connection %d: %v", i, err)
			}
		}
	})
}

func TestTunnel_RejectsNonMember(t *testing.T) {
	onBothNets(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		stranger, b := identity(t), f.nodes[1]
		everybody := stranger.LaneClient(b.id, func(certs.ID) bool { return true })
		for _, c := range []*tls.Config{everybody, stranger.PairClient(b.id.Prefix())} {
			if received, _ := f.rawTLS(t, b, c, tunnelHeader()); len(received) != 0 {
				t.Errorf("received %x, want no reply", received)
			}
		}
		if left := len(b.tcpConns.all()); left != 0 {
			t.Errorf("%d TCP connections", left)
		}
	})
}

// A peer that stops reading must not make this side buffer more than tunnelQueue packets.
func TestTunnel_QueueIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		tun := newTunnel(&tcpConn{Conn: tls.Client(near, new(tls.Config)), buffered: newBufferedConn(near), raw: near})
		begun := time.Now()
		for range 100 * tunnelQueue {
			if n, err := tun.WriteTo(make([]byte, minPacketSize), nil); n != minPacketSize || err != nil {
				t.Fatal(n, err)
			}
		}
		if len(tun.queue) > tunnelQueue || time.Since(begun) != 0 {
			t.Errorf("%d packets wait after %v", len(tun.queue), time.Since(begun))
		}
		tun.end()
		if took := time.Since(begun); took > 2*closeGrace {
			t.Errorf("closing took %v", took)
		}
		_ = far.Close()
	})
}

func TestReadPacket_ChecksLength(t *testing.T) {
	for _, size := range []int{1, minPacketSize, maxTunnelled} {
		frame := append([]byte{byte(size >> 8), byte(size)}, make([]byte, size)...)
		if n, err := readPacket(bytes.NewReader(frame), make([]byte, maxTunnelled)); n != size || err != nil {
			t.Error(size, n, err)
		}
		_, err := readPacket(bytes.NewReader(frame[:len(frame)-1]), make([]byte, maxTunnelled))
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Error(size, err)
		}
	}
	for _, head := range [][]byte{{0, 0}, {0x05, 0xad}, {0xff, 0xff}} {
		if _, err := readPacket(bytes.NewReader(head), make([]byte, 1<<16)); !errors.Is(err, wire.ErrBadStream) {
			t.Error(head, err)
		}
	}
}
