package mesh

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/mesh/control"
)

func TestPresence_CrashAndReturn(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 5, func(f *cluster) {
		f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
		dead, rest := f.nodes[1], f.except(f.nodes[1])
		dead.crash()
		f.wantSeen(10*time.Second, control.Offline, rest, []*member{dead})
		f.wantSeen(0, control.Online, rest, rest)
		time.Sleep(10 * time.Minute)
		dead.start()
		f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
	})
}

// Gossip probes peers in random order, so only the pings bound the detection time.
func TestPresence_EveryCrashIsDetectedInTime(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 5, func(f *cluster) {
		for i := range 10 {
			time.Sleep(20*time.Second + time.Duration(i)*370*time.Millisecond)
			dead := f.nodes[i%5]
			dead.crash()
			f.wantSeen(10*time.Second, control.Offline, f.except(dead), []*member{dead})
			dead.start()
			f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
		}
	})
}

// Gossip considers both nodes alive because the other members can reach them.
func TestPresence_BrokenLinkBetweenTwoPeers(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 4, func(f *cluster) {
		a, b := f.nodes[:1], f.nodes[1:2]
		f.partition(a, b)
		f.wantSeen(10*time.Second, control.Offline, a, b)
		f.wantSeen(10*time.Second, control.Offline, b, a)
		time.Sleep(5 * time.Minute)
		f.wantSeen(0, control.Unreachable, a, b)
		f.wantSeen(0, control.Online, f.nodes[2:], f.nodes)
		f.dropPackets(nil)
		f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
	})
}

func TestPresence_CleanShutdown(t *testing.T) {
	withMesh(t, 4, func(f *cluster) {
		f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
		f.nodes[2].halt()
		f.wantSeen(10*time.Second, control.Offline, f.except(f.nodes[2]), []*member{f.nodes[2]})
		f.nodes[2].start()
		f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
	})
}

func TestPresence_RecoversFromPartition(t *testing.T) {
	skipIfRace(t)
	for _, lasting := range []time.Duration{20 * time.Second, time.Hour} {
		t.Run(lasting.String(), func(t *testing.T) {
			withMesh(t, 5, func(f *cluster) {
				these, those := f.nodes[:2], f.nodes[2:]
				f.partition(these, those)
				time.Sleep(lasting)
				f.wantSeen(0, control.Offline, these, those)
				f.wantSeen(0, control.Offline, those, these)
				f.wantSeen(0, control.Online, these, these)
				f.wantSeen(0, control.Online, those, those)
				f.dropPackets(nil)
				f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
			})
		})
	}
}

// Packets are dropped in one direction, which looks like a complete outage to the two nodes.
func TestPresence_RecoversFromOneWayLoss(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 4, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		f.dropPackets(func(p simnet.Packet) bool { return b.sent(p) && a.gets(p) })
		time.Sleep(5 * time.Minute)
		f.wantSeen(0, control.Online, f.except(a, b), f.nodes)
		f.dropPackets(nil)
		f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
	})
}

func TestPresence_MutedPeerIsOffline(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 4, func(f *cluster) {
		mute, rest := f.nodes[1], f.except(f.nodes[1])
		f.dropPackets(mute.sent)
		f.wantSeen(15*time.Second, control.Offline, rest, []*member{mute})
		time.Sleep(5 * time.Minute)
		f.wantSeen(0, control.Offline, rest, []*member{mute})
		f.dropPackets(nil)
		f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
	})
}

func TestPresence_RestartInAnyOrder(t *testing.T) {
	skipIfRace(t)
	for seed := range uint64(4) {
		t.Run("", func(t *testing.T) {
			withMesh(t, 6, func(f *cluster) {
				random := rand.New(rand.NewPCG(seed, 0))
				for _, i := range random.Perm(6) {
					f.nodes[i].halt()
					time.Sleep(time.Duration(random.Int64N(int64(20 * time.Second))))
				}
				time.Sleep(time.Hour)
				for _, i := range random.Perm(6) {
					f.nodes[i].start()
					time.Sleep(time.Duration(random.Int64N(int64(20 * time.Second))))
				}
				f.wantSeen(recoveryTimeout, control.Online, f.nodes, f.nodes)
				f.wantMembers(0, f.nodes, f.nodes...)
			})
		})
	}
}

func TestPresence_ToleratesHighLatency(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 5, func(f *cluster) {
		f.wantSeen(10*time.Second, control.Online, f.nodes, f.nodes)
		f.delay.Store(int64(400 * time.Millisecond))
		time.Sleep(10 * time.Minute)
		f.wantNeverOffline()
	})
}

// A new member may hear from gossip that a peer is alive before it receives that peer's addresses.
func TestPresence_NobodyIsOfflineWhileMembersJoin(t *testing.T) {
	skipIfRace(t)
	withMesh(t, 10, func(f *cluster) {
		time.Sleep(10 * time.Second)
		f.wantNeverOffline()
	})
}

// wantNeverOffline checks that all nodes are online, and that none has reported a peer offline.
func (f *cluster) wantNeverOffline() {
	f.t.Helper()
	for _, m := range f.nodes {
		if m.logContains("appliance offline") {
			f.t.Errorf("%s reported a peer offline", m.name)
		}
	}
	f.wantSeen(0, control.Online, f.nodes, f.nodes)
}
