package stream

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/stream/wire"
)

// putBehindNAT translates the port of n to the returned value, which starts as its own port.
func (f *testNet) putBehindNAT(n *node) *atomic.Int32 {
	inside := net.UDPAddrFromAddrPort(addrPort(n.c.Conn.LocalAddr()))
	port := new(atomic.Int32)
	port.Store(int32(inside.Port))
	translate := func(p simnet.Packet) bool {
		outside := &net.UDPAddr{IP: inside.IP, Port: int(port.Load())}
		switch {
		case p.From.String() == n.addr:
			p.From = outside
		case p.To.String() == outside.String():
			p.To = n.c.Conn.LocalAddr()
		default:
			return true
		}
		_ = f.PerfectRouter.SendPacket(p)
		return true
	}
	f.set(func() { f.drop = translate })
	return port
}

func TestDialBack_RunSurvivesNewNATPort(t *testing.T) {
	for _, dialBack := range []bool{false, true} {
		onNet(t, 2, latency, func(t *testing.T, f *testNet) {
			t.Helper()
			public, hidden := f.nodes[0], f.nodes[1]
			port := f.putBehindNAT(hidden)
			if _, err := public.Query(t.Context(), hidden.id, wire.Query{Kind: wire.QueryInfo}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(DialBackAfter)
			if dialBack {
				if err := hidden.DialBack(t.Context(), public.id, []string{public.addr}); err != nil {
					t.Fatal(err)
				}
			}
			var got bytes.Buffer
			public.receiveInto(&got)
			out, _, err := hidden.Offer(t.Context(), public.id, testOffer())
			if err != nil {
				t.Fatal(err)
			}
			defer out.Close()
			if err := out.Begin(t.Context(), wire.Begin{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second) // let the data connections open
			port.Add(1)
			data := bytes.Repeat([]byte("data"), 1000)
			if _, err = out.Write(data); err == nil {
				_, err = out.End(t.Context())
			}
			if survived := err == nil && bytes.Equal(got.Bytes(), data); survived != dialBack {
				t.Errorf("dial back %v: survived %v, %v", dialBack, survived, err)
			}
		})
	}
}
