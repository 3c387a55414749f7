package restore

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func findDamage(m *meshtest.Member) {
	m.Volume.CorruptReads(meshtest.Overwrite("one"))
	m.VerifyOne(control.Verify{})
	m.Volume.CorruptReads(nil)
}

//test:race
func TestDamage_SurvivesAnUnchangedRun(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		findDamage(b)
		a.Edit(control.EditTask{Task: task, Set: []byte(`{"keep_target":"last=2"}`)})
		a.Trigger(task, false)
		meshtest.WantProtection("no_copy", a, b)
		b.VerifyOne(control.Verify{})
		meshtest.WantProtection("safe", a, b)
	})
}

func TestDamage_OldSnapshotStaysMarkedAfterFullRun(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		findDamage(b)
		a.Trigger(task, true)
		meshtest.WantProtection("safe", a, b)
		for i, snap := range b.Committed(a, "photos") {
			done, err := b.TryRestore(control.RestoreShare{Share: "photos@nas-a", At: snap.Dir, As: snap.Dir})
			if i == 0 {
				meshtest.WantCode(f.T, err, problem.CodeSnapshotDamaged)
			} else if err != nil || done.Warning != "" {
				f.T.Errorf("snapshot %d: warning %q, error %v", i, done.Warning, err)
			}
		}
	})
}

func TestDamage_SourceKeepsLastGoodCopyOfEarlierShare(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		before, err := a.Fake.Snapshots(a.Ctx())
		a.Check(err)
		findDamage(b)
		meshtest.WantProtection("no_copy", a)
		a.Fake.HideShare("photos")
		a.NewShare("photos", nil)
		for range 3 {
			a.Trigger(task, true)
		}
		_, err = a.DisableTask(a.Ctx(), control.DisableTask{Task: task, Release: true})
		if _, gone := a.Fake.FilesOf(before[0].UUID); err == nil || gone != nil {
			f.T.Errorf("release: %v; the snapshot: %v", err, gone)
		}
	})
}

func TestPromotion_SurvivesRollbackOnSource(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		b.Promote("photos@nas-a")
		a.Check(a.Fake.RenameShare("photos", "old"))
		a.Check(a.Fake.CloneSubvolume("old", "photos"))
		a.Trigger(task, false)
		meshtest.WantProtection("no_copy no_copy", a, b)
	})
}

func TestPromotion_UndoingItEndsTheBackoff(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		b.Promote("photos@nas-a")
		meshtest.WantProtection("no_copy no_copy", a)
		time.Sleep(time.Second)
		b.Check(b.Fake.DeleteSubvolume("photos"))
		meshtest.WantProtection("safe", a, b)
		if w := a.Overview().Warnings; len(w) > 0 {
			a.T.Errorf("the warnings are %+v", w)
		}
	})
}

func TestRestore_FailureLeavesNoTaskDespiteGrant(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		meshtest.Allow(f.T, a, control.AllowPool{Appliance: b.Name})
		a.ReplaceDisk()
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSend, Err: syscall.EIO})
		meshtest.WantCode(f.T, a.RestoreAs(control.RestoreShare{Share: task, As: "photos"}), problem.CodeRunFailed)
		time.Sleep(time.Minute)
		if tasks, replicas := b.Overview().Send, a.Overview().Receive; len(tasks)+len(replicas) > 0 {
			f.T.Errorf("the restore left %+v and %+v", tasks, replicas)
		}
	})
}

func TestRetention_UnrelatedCloneIsNoFailback(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Edit(control.EditTask{Task: task, Set: []byte(`{"keep_target":"last=1"}`)})
		a.MustHandOver(task)
		a.Fake.HideShare("photos")
		a.NewShare("music", nil)
		a.Check(a.Fake.CloneSubvolume("music", "photos"))
		a.Trigger(a.Add("photos", b, meshtest.Daily), true)
		if n := len(b.Committed(a, "photos")); n != 2 {
			f.T.Errorf("the replica has %d snapshots, want one of each share", n)
		}
	})
}

func TestProtection_ResendIsRequestedAgainAfterEnable(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		b.EraseReplicas()
		a.Fake.Inject(meshtest.Fault(btrfstest.OpSend))
		meshtest.WantProtection("no_copy", a, a)
		meshtest.DisableTask(a, task)
		_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: task})
		a.Check(err)
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestDamage_RollbackDoesNotBuildOnIt(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		before, err := a.Fake.Snapshots(a.Ctx())
		a.Check(err)
		findDamage(b)
		a.Trigger(task, true)
		a.Fake.HideShare("photos")
		a.Check(a.Fake.CloneSubvolume(before[0].Path(), "photos"))
		a.Trigger(task, false)
		meshtest.WantProtection("safe", a, b)
	})
}

func TestRun_FullRequestedDuringIncrementalRun(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		b.Volume.SlowCommits(5 * time.Second)
		a.Write("photos", map[string]string{"one": "changed"})
		a.Trigger(task, false)
		a.Trigger(task, true)
		time.Sleep(20 * time.Second)
		if got := b.Committed(a, "photos"); len(got) != 3 || !got[2].Parent.IsZero() {
			f.T.Errorf("no full run followed: %q", a.RunLog(task))
		}
	})
}

func TestTakeBack_TargetLost(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.MustHandOver(task)
		b.Halt()
		a.RemoveAs(control.RemoveAppliance{Appliance: b.Name, Lost: true})
		_, err := a.UndoHandover("photos")
		a.Check(err)
		a.Write("photos", map[string]string{"one": "writable again"})
	})
}

func TestTakeBack_ReplicaModified(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.MustHandOver(task)
		for _, snap := range b.Committed(a, "photos") {
			b.Fake.Tamper(snap.Snapshot)
		}
		_, err := a.UndoHandover("photos")
		a.Check(err)
		a.Write("photos", map[string]string{"one": "writable again"})
	})
}

func TestFailover_PromotedShareWasHandedOver(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		meshtest.Allow(f.T, a, control.AllowPool{Appliance: b.Name})
		b.MustHandOver(b.FailOver("photos@nas-a").Name)
		_, err := b.TakeOverAs("photos@nas-a", "")
		if err == nil || !slices.Contains(problem.AsError(err).Hints.Strings(), "on nas-a: sudo btrmesh task disable "+task) {
			f.T.Errorf("error is %v", err)
		}
	})
}

func TestHint_DeletedShareNamesWhatRemains(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.SwitchService(false)
		a.Fake.HideShare("photos")
		a.WantFirstHint("restore " + task + " --as photos")
		b.EraseReplicas()
		a.WantFirstHint("restore " + task + " --as photos")
		a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "local"}))
		a.WantFile("local", "one", "1")
		a.ReplaceDisk()
		a.WantFirstHint("task disable " + task)
		a.NewShare("photos", nil)
		a.SwitchService(true)
		a.Trigger(task, false)
		a.WantFirstHint("task run " + task + " --full")
	})
}

func TestHint_DamagedReplicaWithoutTask(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		findDamage(b)
		meshtest.DisableTask(a, task)
		b.WantFirstHint("snapshot list photos@nas-a")
	})
}
