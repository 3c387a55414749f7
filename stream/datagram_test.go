package stream

import (
	"testing"

	"btrmesh/mesh/cluster/gossip"
)

func TestDatagram_FitsLargestGossipPacket(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		got := b.collectPackets()
		l, _, err := a.link(t.Context(), b.id)
		if err != nil {
			t.Fatal(err)
		}
		if err := l.conn.SendDatagram(make([]byte, gossip.MaxPacket)); err != nil {
			t.Fatal(err)
		}
		if p := <-got; len(p.body) != gossip.MaxPacket {
			t.Errorf("received %d bytes", len(p.body))
		}
	})
}
