package replicate

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

// cloneShare makes a share from another and changes it.
func cloneShare(m *meshtest.Member, from, name string) {
	m.T.Helper()
	m.Check(m.Fake.CloneSubvolume(from, name))
	m.Write(name, map[string]string{"own": name})
}

// wantFirstCopy checks that a share has arrived, and whether it was built on a relative.
func wantFirstCopy(m *meshtest.Member, source *meshtest.Member, share string, kind state.Kind) {
	m.T.Helper()
	m.WantReplicaOf(source, share)
	if got := source.Run(state.Send, share+"-"+m.Name, 1); got.Kind != kind || got.State != state.Done {
		m.T.Errorf("the first run of %s is %v and %v, want %v", share, got.Kind, got.State, kind)
	}
}

//test:race
func TestRelative_WaitsForFirstCopyOfImage(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewBigShare("image")
		cloneShare(a, "image", "clone")
		a.UntilRunning(a.AddWith(control.AddTask{
			Share: "image", To: b.Name, Pool: "tank", EverySeconds: 3600, LimitBytesPerSecond: 128 << 10,
		}))
		task := a.Add("clone", b, 3600)
		time.Sleep(2 * time.Second)
		a.WantState(task, control.StateWaiting, "waiting for the first copy of image")
		a.UntilIdle("image-" + b.Name)
		time.Sleep(2 * time.Second)
		wantFirstCopy(b, a, "clone", state.Incremental)

		snapshots, err := a.Fake.Snapshots(a.Ctx())
		a.Check(err)
		for _, snap := range snapshots {
			if len(snap.Tasks) != 1 {
				t.Errorf("snapshot %s is held by %q", snap.Name, snap.Tasks)
			}
		}
	})
}

func TestRelative_IsNotUsedWhenDamaged(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		b.DamageReplica("one")
		cloneShare(a, "photos", "clone")
		a.Add("clone", b, 3600)
		time.Sleep(5 * time.Second)
		wantFirstCopy(b, a, "clone", state.Full)
	})
}

func TestRelative_IsNotUsedForFullRun(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		cloneShare(a, "photos", "clone")
		task := a.Add("clone", b, 3600)
		time.Sleep(5 * time.Second)
		wantFirstCopy(b, a, "clone", state.Incremental)
		a.Trigger(task, true)
		if got := a.Run(state.Send, task, 2); got.Kind != state.Full {
			t.Errorf("the requested full run is %v", got.Kind)
		}
	})
}

func TestRelative_OutlivesRetentionDuringRun(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"keep_source":1,"keep_target":"1"}`)
		cloneShare(a, "photos", "clone")
		a.Write("clone", map[string]string{"large": meshtest.Blob(1, 2<<20)})
		replica, _, err := b.Fake.Find(b.Ctx(), a.ID(), "photos")
		b.Check(err)
		base := replica.Snapshots[0]
		slow := a.AddWith(control.AddTask{
			Share: "clone", To: b.Name, Pool: "tank", EverySeconds: 3600, LimitBytesPerSecond: 64 << 10,
		})
		a.UntilRunning(slow)
		exists := func() (onSource, onTarget bool) {
			a.Write("photos", map[string]string{"one": time.Now().String()})
			a.Trigger(task, false)
			_, sourceErr := a.Fake.Subvolume(base.Snapshot)
			_, targetErr := b.Fake.Subvolume(base.UUID)
			return sourceErr == nil, targetErr == nil
		}
		if onSource, onTarget := exists(); !onSource || !onTarget {
			t.Errorf("during the run, the base is on the source: %t, on the target: %t", onSource, onTarget)
		}
		a.UntilIdle(slow)
		wantFirstCopy(b, a, "clone", state.Incremental)
		if onSource, onTarget := exists(); onSource || onTarget {
			t.Errorf("after the run, the base is on the source: %t, on the target: %t", onSource, onTarget)
		}
	})
}

func TestRelative_OfAnotherMemberIsRefused(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		meshtest.Allow(t, b, control.AllowPool{Appliance: c.Name})
		meshtest.SmallShare(a)
		a.Add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		replica, _, err := b.Fake.Find(b.Ctx(), a.ID(), "photos")
		b.Check(err)
		base := replica.Snapshots[0].Snapshot
		for m, allowed := range map[*meshtest.Member]bool{a: true, c: false} {
			offer := wire.Offer{Task: "t", Run: 1, Share: "clone", ShareUUID: btrfs.UUID{1}, Pool: "tank", Relatives: []btrfs.UUID{base}}
			out, have, leave, err := m.Daemon.Services.Source.Offer(m.Ctx(), b.Identity.ID(), offer)
			m.Check(err)
			err = out.Begin(m.Ctx(), wire.Begin{Snapshot: btrfs.UUID{2}, Taken: time.Now(), Parent: base, StreamVersion: 1})
			if (len(have.Relatives) == 1) != allowed || (err == nil) != allowed {
				t.Errorf("%s is offered %v, and building on it gives %v", m.Name, have.Relatives, err)
			}
			out.Close()
			leave(m.Ctx())
		}
	})
}
