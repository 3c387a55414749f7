package mesh

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// cloneShare makes a share from another and changes it.
func (m *member) cloneShare(from, name string) {
	m.t.Helper()
	m.check(m.fake.CloneSubvolume(from, name))
	m.write(name, map[string]string{"own": name})
}

// wantFirstCopy checks that a share has arrived, and whether it was built on a relative.
func (m *member) wantFirstCopy(source *member, share string, kind state.Kind) {
	m.t.Helper()
	m.wantReplicaOf(source, share)
	if got := source.run(state.Send, share+"-"+m.name, 1); got.Kind != kind || got.State != state.Done {
		m.t.Errorf("the first run of %s is %v and %v, want %v", share, got.Kind, got.State, kind)
	}
}

func TestRelative_WaitsForFirstCopyOfImage(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newBigShare("image")
		a.cloneShare("image", "clone")
		a.untilRunning(a.addWith(control.AddTask{
			Share: "image", To: b.name, Pool: "tank", TaskSettings: control.TaskSettings{EverySeconds: 3600, LimitBytesPerSecond: 128 << 10},
		}))
		task := a.add("clone", b, 3600)
		time.Sleep(2 * time.Second)
		a.wantState(task, control.StateWaiting, "waiting for the first copy of image")
		a.untilIdle("image-" + b.name)
		time.Sleep(2 * time.Second)
		b.wantFirstCopy(a, "clone", state.Incremental)

		snapshots, err := a.fake.Snapshots(a.ctx())
		a.check(err)
		for _, snap := range snapshots {
			if len(snap.Tasks) != 1 {
				t.Errorf("snapshot %s is held by %q", snap.Name, snap.Tasks)
			}
		}
	})
}

func TestRelative_IsNotUsedWhenDamaged(t *testing.T) {
	pairWithTask(t, 3600, func(_ *cluster, a, b *member, _ string) {
		b.damageReplica("one")
		a.cloneShare("photos", "clone")
		a.add("clone", b, 3600)
		time.Sleep(5 * time.Second)
		b.wantFirstCopy(a, "clone", state.Full)
	})
}

func TestRelative_IsNotUsedForFullRun(t *testing.T) {
	pairWithTask(t, 3600, func(_ *cluster, a, b *member, _ string) {
		a.cloneShare("photos", "clone")
		task := a.add("clone", b, 3600)
		time.Sleep(5 * time.Second)
		b.wantFirstCopy(a, "clone", state.Incremental)
		a.trigger(task, true)
		if got := a.run(state.Send, task, 2); got.Kind != state.Full {
			t.Errorf("the requested full run is %v", got.Kind)
		}
	})
}

func TestRelative_OutlivesRetentionDuringRun(t *testing.T) {
	pairWithTask(t, 3600, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"keep_source":1,"keep_target":"1"}`)
		a.cloneShare("photos", "clone")
		a.write("clone", map[string]string{"large": blob(1, 2<<20)})
		replica, _, err := b.fake.Find(b.ctx(), a.id(), "photos")
		b.check(err)
		base := replica.Snapshots[0]
		slow := a.addWith(control.AddTask{
			Share: "clone", To: b.name, Pool: "tank", TaskSettings: control.TaskSettings{EverySeconds: 3600, LimitBytesPerSecond: 64 << 10},
		})
		a.untilRunning(slow)
		exists := func() (onSource, onTarget bool) {
			a.write("photos", map[string]string{"one": time.Now().String()})
			a.trigger(task, false)
			_, sourceErr := a.fake.Subvolume(base.Snapshot)
			_, targetErr := b.fake.Subvolume(base.UUID)
			return sourceErr == nil, targetErr == nil
		}
		if onSource, onTarget := exists(); !onSource || !onTarget {
			t.Errorf("during the run, the base is on the source: %t, on the target: %t", onSource, onTarget)
		}
		a.untilIdle(slow)
		b.wantFirstCopy(a, "clone", state.Incremental)
		if onSource, onTarget := exists(); onSource || onTarget {
			t.Errorf("after the run, the base is on the source: %t, on the target: %t", onSource, onTarget)
		}
	})
}

func TestRelative_OfAnotherMemberIsRefused(t *testing.T) {
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		allow(t, b, control.AllowPool{Appliance: c.name})
		small(a)
		a.add("photos", b, 3600)
		time.Sleep(5 * time.Second)
		replica, _, err := b.fake.Find(b.ctx(), a.id(), "photos")
		b.check(err)
		base := replica.Snapshots[0].Snapshot
		for m, allowed := range map[*member]bool{a: true, c: false} {
			offer := wire.Offer{Task: "t", Run: 1, Share: "clone", ShareUUID: btrfs.UUID{1}, Pool: "tank", Relatives: []btrfs.UUID{base}}
			out, have, leave, err := m.services.Source.Offer(m.ctx(), b.identity.ID(), offer)
			m.check(err)
			err = out.Begin(m.ctx(), wire.Begin{Snapshot: btrfs.UUID{2}, Taken: time.Now(), Parent: base, StreamVersion: 1})
			if (len(have.Relatives) == 1) != allowed || (err == nil) != allowed {
				t.Errorf("%s is offered %v, and building on it gives %v", m.name, have.Relatives, err)
			}
			out.Close()
			leave()
		}
	})
}
