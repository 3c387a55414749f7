package connect

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestPresence_CrashAndReturn(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 5, func(f *meshtest.Cluster) {
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
		dead, rest := f.Nodes[1], f.Except(f.Nodes[1])
		dead.Crash()
		f.WantSeen(10*time.Second, control.Offline, rest, []*meshtest.Member{dead})
		f.WantSeen(0, control.Online, rest, rest)
		time.Sleep(10 * time.Minute)
		dead.Start()
		f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
	})
}

// Gossip probes peers in random order, so only the pings bound the detection time.
//
//test:full
func TestPresence_EveryCrashIsDetectedInTime(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 5, func(f *meshtest.Cluster) {
		for i := range 10 {
			time.Sleep(20*time.Second + time.Duration(i)*370*time.Millisecond)
			dead := f.Nodes[i%5]
			dead.Crash()
			f.WantSeen(10*time.Second, control.Offline, f.Except(dead), []*meshtest.Member{dead})
			dead.Start()
			f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
		}
	})
}

// Gossip considers both nodes alive because the other members can reach them.
//
//test:full
func TestPresence_BrokenLinkBetweenTwoPeers(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		a, b := f.Nodes[:1], f.Nodes[1:2]
		f.Partition(a, b)
		f.WantSeen(10*time.Second, control.Offline, a, b)
		f.WantSeen(10*time.Second, control.Offline, b, a)
		time.Sleep(5 * time.Minute)
		f.WantSeen(0, control.Unreachable, a, b)
		f.WantSeen(0, control.Online, f.Nodes[2:], f.Nodes)
		f.DropPackets(nil)
		f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
	})
}

func TestPresence_CleanShutdown(t *testing.T) {
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
		f.Nodes[2].Halt()
		f.WantSeen(10*time.Second, control.Offline, f.Except(f.Nodes[2]), []*meshtest.Member{f.Nodes[2]})
		f.Nodes[2].Start()
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
	})
}

//test:full
func TestPresence_RecoversFromPartition(t *testing.T) {
	meshtest.SkipIfRace(t)
	for _, lasting := range []time.Duration{20 * time.Second, time.Hour} {
		t.Run(lasting.String(), func(t *testing.T) {
			meshtest.WithMesh(t, 5, func(f *meshtest.Cluster) {
				these, those := f.Nodes[:2], f.Nodes[2:]
				f.Partition(these, those)
				time.Sleep(lasting)
				f.WantSeen(0, control.Offline, these, those)
				f.WantSeen(0, control.Offline, those, these)
				f.WantSeen(0, control.Online, these, these)
				f.WantSeen(0, control.Online, those, those)
				f.DropPackets(nil)
				f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
			})
		})
	}
}

// Packets are dropped in one direction, which looks like a complete outage to the two nodes.
//
//test:full
func TestPresence_RecoversFromOneWayLoss(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		f.DropPackets(func(p simnet.Packet) bool { return b.Sent(p) && a.Gets(p) })
		time.Sleep(5 * time.Minute)
		f.WantSeen(0, control.Online, f.Except(a, b), f.Nodes)
		f.DropPackets(nil)
		f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
	})
}

//test:full
func TestPresence_MutedPeerIsOffline(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 4, func(f *meshtest.Cluster) {
		mute, rest := f.Nodes[1], f.Except(f.Nodes[1])
		f.DropPackets(mute.Sent)
		f.WantSeen(15*time.Second, control.Offline, rest, []*meshtest.Member{mute})
		time.Sleep(5 * time.Minute)
		f.WantSeen(0, control.Offline, rest, []*meshtest.Member{mute})
		f.DropPackets(nil)
		f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
	})
}

//test:full
func TestPresence_RestartInAnyOrder(t *testing.T) {
	meshtest.SkipIfRace(t)
	for seed := range uint64(4) {
		t.Run("", func(t *testing.T) {
			meshtest.WithMesh(t, 6, func(f *meshtest.Cluster) {
				random := rand.New(rand.NewPCG(seed, 0))
				for _, i := range random.Perm(6) {
					f.Nodes[i].Halt()
					time.Sleep(time.Duration(random.Int64N(int64(20 * time.Second))))
				}
				time.Sleep(time.Hour)
				for _, i := range random.Perm(6) {
					f.Nodes[i].Start()
					time.Sleep(time.Duration(random.Int64N(int64(20 * time.Second))))
				}
				f.WantSeen(meshtest.RecoveryTimeout, control.Online, f.Nodes, f.Nodes)
				f.WantMembers(0, f.Nodes, f.Nodes...)
			})
		})
	}
}

//test:full
func TestPresence_ToleratesHighLatency(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 5, func(f *meshtest.Cluster) {
		f.WantSeen(10*time.Second, control.Online, f.Nodes, f.Nodes)
		f.Delay.Store(int64(400 * time.Millisecond))
		time.Sleep(10 * time.Minute)
		wantNeverOffline(f)
	})
}

// A new member may hear from gossip that a peer is alive before it receives that peer's addresses.
//
//test:full
func TestPresence_NobodyIsOfflineWhileMembersJoin(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 10, func(f *meshtest.Cluster) {
		time.Sleep(10 * time.Second)
		wantNeverOffline(f)
	})
}

// wantNeverOffline checks that all nodes are online, and that none has reported a peer offline.
func wantNeverOffline(f *meshtest.Cluster) {
	f.T.Helper()
	for _, m := range f.Nodes {
		if m.LogContains("appliance offline") {
			f.T.Errorf("%s reported a peer offline", m.Name)
		}
	}
	f.WantSeen(0, control.Online, f.Nodes, f.Nodes)
}
