package stream

import (
	"bytes"
	"fmt"
	"net"
	"testing"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// loopback opens a UDP socket as the daemon does: on both IPv4 and IPv6, unless addr specifies a host.
func loopback(tb testing.TB, addr string) *net.UDPConn {
	tb.Helper()
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		tb.Fatal(err)
	}
	conn, err := net.ListenUDP("udp", to)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = conn.Close() })
	return conn
}

// onUDP runs two members on the kernel's sockets instead of simulated ones.
func onUDP(tb testing.TB, conns ...net.PacketConn) (a, b *node) {
	tb.Helper()
	f := &testNet{t: tb, members: make(map[certs.ID]bool)}
	for _, conn := range conns {
		id := identity(tb)
		f.members[id.ID()] = true
		f.attach(id, conn)
	}
	for _, n := range f.nodes {
		if at := addrPort(n.c.Conn.LocalAddr()); at.Addr().IsUnspecified() {
			n.addr = fmt.Sprintf("127.0.0.1:%d", at.Port())
		}
		n.run()
		tb.Cleanup(n.halt)
	}
	return f.nodes[0], f.nodes[1]
}

//test:full
//test:race
func TestRun_OverUDP(t *testing.T) {
	for _, listen := range []string{":0", "127.0.0.1:0", "[::1]:0"} {
		t.Run(listen, func(t *testing.T) {
			noLeaks(t)
			a, b := onUDP(t, loopback(t, listen), loopback(t, listen))
			var got bytes.Buffer
			result := b.receiveInto(&got)
			want := randomBytes(16<<20 + 17)
			if _, err := a.sendAll(t.Context(), b, want, wire.Begin{}); err != nil {
				t.Fatal(err)
			}
			if err := <-result; err != nil || !bytes.Equal(got.Bytes(), want) {
				t.Errorf("%d bytes, %v", got.Len(), err)
			}
		})
	}
}
