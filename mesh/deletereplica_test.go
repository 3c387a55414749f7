package mesh

import (
	"errors"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func stop(m *member, task string) {
	m.t.Helper()
	if _, err := m.DisableTask(m.ctx(), control.DisableTask{Task: task}); err != nil {
		m.t.Fatal(err)
	}
}

func TestDeleteReplica_OnlyWhenUnused(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		gone := func(replica string) error {
			_, err := b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: replica})
			return err
		}
		time.Sleep(5 * time.Second)
		wantCode(t, gone("photos@nas-a"), control.CodeReplicaNeeded)
		stop(a, task)
		wantCode(t, gone("photos"), control.CodeReplicaNotFound) // the full name is required
		a.halt()
		time.Sleep(time.Minute)
		wantCode(t, gone("photos@nas-a"), control.CodeReplicaNeeded) // the source cannot confirm
		a.start()
		time.Sleep(time.Minute)
		if err := gone("photos@nas-a"); err != nil {
			t.Fatal(err)
		}
		if all, err := b.Replicas(b.ctx(), control.Where{}); err != nil || len(all) != 0 {
			t.Errorf("replicas are %+v, %v", all, err)
		}
		if _, err := a.EnableTask(a.ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		a.trigger(task, true)
		b.wantReplicaOf(a, "photos")
	})
}

func TestDeleteReplica_KeepsPromotedReplicaUntilReversed(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"one": "1"})
		task := a.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		stop(a, task)
		if _, err := a.AllowPool(a.ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		if _, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"}); err != nil {
			t.Fatal(err)
		}
		_, err := b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: "photos@nas-a"})
		wantCode(t, err, control.CodeReplicaNeeded)
		if _, err := b.ReverseReplica(b.ctx(), control.ReverseReplica{
			Replica: "photos@nas-a", EverySeconds: 60,
		}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if _, err := b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: "photos@nas-a"}); err != nil {
			t.Error(err)
		}
		b.write("photos", map[string]string{"new": "after that"})
		time.Sleep(2 * time.Minute)
		a.wantReplicaOf(b, "photos")
	})
}

func TestReplicaSnapshots_ReportsAbsentPool(t *testing.T) {
	withPair(t, 60, func(f *cluster, _, b *member, _ string) {
		time.Sleep(5 * time.Second)
		b.volume.unmount(errors.New("the disk is pulled"))
		time.Sleep(20 * time.Second)
		_, err := b.ReplicaSnapshots(b.ctx(), control.SnapshotsRequest{Replica: "photos@nas-a"})
		wantCode(f.t, err, control.CodePoolAbsent)
		b.volume.unmount(nil)
		time.Sleep(20 * time.Second)
	})
}
