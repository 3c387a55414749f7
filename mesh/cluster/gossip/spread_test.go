package gossip

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/certs"
)

func TestSync_RecoversUnbroadcastRecord(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newConverged(t, 5)
		time.Sleep(10 * time.Second)
		s.node(2).records.add("silent")
		took := s.until(15*time.Second, func(n *node) bool { return n.records.has("silent") })
		t.Logf("known to all after %s", took)
	})
}

func TestSync_RunsOnJoin(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newConverged(t, 5)
		s.kill(4)
		s.spread(0, "sent during the outage", 5*time.Second)
		time.Sleep(time.Minute)
		s.start(4)
		s.until(time.Second, func(n *node) bool { return n.records.has("sent during the outage") })
	})
}

func TestBroadcast_RarelyTriggersSync(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newConverged(t, 16)
		time.Sleep(10 * time.Second)
		before := s.syncs()
		for i := range 10 {
			s.spread(i, fmt.Sprint("record ", i), 5*time.Second)
			time.Sleep(20 * time.Second)
		}
		// A periodic state exchange during a broadcast can trigger a sync. If every member
		// synchronised for every record, there would be 160.
		if n := s.syncs() - before; n > 16 {
			t.Errorf("%d syncs for 10 records", n)
		}
	})
}

func TestSync_IsRateLimited(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newConverged(t, 5)
		s.node(2).records.refuse("held back by node 2")
		s.addRecord(0, "held back by node 2")
		before := s.syncs()
		time.Sleep(10 * time.Minute)
		perPair := resyncTime
		if n, limit := s.syncs()-before, 8*int(10*time.Minute/perPair)+8; n > limit || n == 0 {
			t.Errorf("%d syncs in 10 minutes, want 1 to %d", n, limit)
		}
	})
}

// newIdleGossip returns a Gossip that has one peer and is not running.
func newIdleGossip() *Gossip {
	return New(Config{Members: func() []certs.Member { return make([]certs.Member, 1) }, Records: &records{}})
}

func TestBroadcast_QueueLimits(t *testing.T) {
	g := newIdleGossip()
	g.Broadcast([][]byte{make([]byte, MaxRecord+1)})
	if got := g.outgoing.NumQueued(); got != 0 {
		t.Errorf("%d queued", got)
	}
	for range 3 * maxQueuedRecords {
		g.Broadcast([][]byte{make([]byte, MaxRecord)})
	}
	if got := g.outgoing.NumQueued(); got != maxQueuedRecords {
		t.Errorf("%d queued", got)
	}
}

func TestBroadcast_LargestRecordFitsPacket(t *testing.T) {
	g := newIdleGossip()
	g.Broadcast([][]byte{make([]byte, MaxRecord)})
	const compound, part, kind = 2, 2, 1 // memberlist's framing overhead in bytes
	if got := (&delegate{g}).GetBroadcasts(part+kind, packetBuffer-compound); len(got) != 1 {
		t.Error("a record of MaxRecord bytes does not fit in a packet")
	}
}
