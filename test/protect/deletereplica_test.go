package protect

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestDeleteReplica_OnlyWhenUnused(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		gone := func(replica string) error {
			_, err := b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: replica})
			return err
		}
		time.Sleep(5 * time.Second)
		meshtest.WantCode(t, gone("photos@nas-a"), problem.CodeReplicaNeeded)
		meshtest.DisableTask(a, task)
		meshtest.WantCode(t, gone("photos"), problem.CodeReplicaNotFound) // the full name is required
		a.Halt()
		time.Sleep(time.Minute)
		meshtest.WantCode(t, gone("photos@nas-a"), problem.CodeReplicaNeeded) // the source cannot confirm
		a.Start()
		time.Sleep(time.Minute)
		if err := gone("photos@nas-a"); err != nil {
			t.Fatal(err)
		}
		if all, err := b.Replicas(b.Ctx(), control.Where{}); err != nil || len(all) != 0 {
			t.Errorf("replicas are %+v, %v", all, err)
		}
		if _, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		a.Trigger(task, true)
		b.WantReplicaOf(a, "photos")
	})
}

func TestDeleteReplica_KeepsPromotedReplicaUntilReversed(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "1"})
		task := a.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		meshtest.DisableTask(a, task)
		if _, err := a.AllowPool(a.Ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			t.Fatal(err)
		}
		b.Promote("photos@nas-a")
		_, err := b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: "photos@nas-a"})
		meshtest.WantCode(t, err, problem.CodeReplicaNeeded)
		if _, err := b.TakeOverAs("photos@nas-a", ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if _, err := b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: "photos@nas-a"}); err != nil {
			t.Error(err)
		}
		b.Write("photos", map[string]string{"new": "after that"})
		time.Sleep(2 * time.Minute)
		a.WantReplicaOf(b, "photos")
	})
}

func TestSnapshotList_ReportsAbsentPool(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, _, b *meshtest.Member, _ string) {
		time.Sleep(5 * time.Second)
		b.Volume.Unmount(errors.New("the disk is pulled"))
		time.Sleep(20 * time.Second)
		_, err := b.Snapshots(b.Ctx(), control.ListSnapshots{Share: "photos@nas-a"})
		meshtest.WantCode(f.T, err, problem.CodePoolAbsent)
		b.Volume.Unmount(nil)
		time.Sleep(20 * time.Second)
	})
}

//test:full
func TestRelease_KeepsLastCopy(t *testing.T) {
	for name, loseReplica := range map[string]func(a, b *meshtest.Member){
		"replica deleted":  func(_, b *meshtest.Member) { b.EraseReplicas() },
		"replica modified": func(a, b *meshtest.Member) { b.Fake.Tamper(b.Committed(a, "photos")[0].Snapshot) },
		"target offline":   func(_, b *meshtest.Member) { b.Halt() },
		"pool unmounted":   func(_, b *meshtest.Member) { b.Volume.Unmount(syscall.ENOENT) },
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
				meshtest.DisableTask(a, task)
				loseReplica(a, b)
				a.Fake.HideShare("photos")
				for _, dry := range []bool{true, false} {
					_, err := a.DisableTask(a.Ctx(), control.DisableTask{
						Task: task, Release: true, DryRun: dry,
					})
					meshtest.WantCode(f.T, err, problem.CodeUsage)
				}
				a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "photos"}))
				a.WantFile("photos", "one", "1")
			})
		})
	}
}

func TestRelease_AllowedWhenTargetConfirmsCopy(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		a.Fake.HideShare("photos")
		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task, Release: true})
		a.Check(err)
		if left := a.SnapshotsOf(); len(left) != 0 {
			f.T.Errorf("snapshots were kept: %+v", left)
		}
		a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "photos"}))
		a.WantFile("photos", "one", "1")
	})
}
