package mesh

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func (m *member) findDamage() {
	m.volume.corruptReads(overwrite("one"))
	m.verify(control.VerifyReplica{Deep: true})
	m.volume.corruptReads(nil)
}

func (m *member) wantFirstHint(want string) {
	m.t.Helper()
	time.Sleep(time.Second) // reports are reused for this long
	if w := m.overview().Warnings; len(w) == 0 || !strings.Contains(w[0].Hints[0], want) {
		m.t.Errorf("the warnings are %+v, want the hint %q first", w, want)
	}
}

func TestDamage_SurvivesAnUnchangedRun(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		b.findDamage()
		a.edit(control.EditTask{Task: task, Set: []byte(`{"keep_target":"last=2"}`)})
		a.trigger(task, false)
		wantProtection("no_copy", a, b)
		b.verify(control.VerifyReplica{Deep: true})
		wantProtection("safe", a, b)
	})
}

func TestDamage_OldSnapshotStaysMarkedAfterFullRun(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		b.findDamage()
		a.trigger(task, true)
		wantProtection("safe", a, b)
		for i, snap := range b.committed(a, "photos") {
			done, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "photos@nas-a", Snapshot: snap.Dir, As: snap.Dir})
			if i == 0 {
				wantCode(f.t, err, control.CodeSnapshotDamaged)
			} else if err != nil || done.Warning != "" {
				f.t.Errorf("snapshot %d: warning %q, error %v", i, done.Warning, err)
			}
		}
	})
}

func TestDamage_SourceKeepsLastGoodCopyOfEarlierShare(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		before, err := a.fake.Snapshots(a.ctx())
		a.check(err)
		b.findDamage()
		wantProtection("no_copy", a)
		a.fake.HideShare("photos")
		a.newShare("photos", nil)
		for range 3 {
			a.trigger(task, true)
		}
		_, err = a.DisableTask(a.ctx(), control.DisableTask{Task: task, Release: true})
		if _, gone := a.fake.FilesOf(before[0].UUID); err == nil || gone != nil {
			f.t.Errorf("release: %v; the snapshot: %v", err, gone)
		}
	})
}

func TestPromotion_SurvivesRollbackOnSource(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		b.promote("photos@nas-a")
		a.check(a.fake.RenameShare("photos", "old"))
		a.check(a.fake.CloneSubvolume("old", "photos"))
		a.trigger(task, false)
		wantProtection("no_copy no_copy", a, b)
	})
}

func TestPromotion_UndoingItEndsTheBackoff(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, _ string) {
		b.promote("photos@nas-a")
		wantProtection("no_copy no_copy", a)
		time.Sleep(time.Second)
		b.check(b.fake.DeleteSubvolume("photos"))
		wantProtection("safe", a, b)
		if w := a.overview().Warnings; len(w) > 0 {
			a.t.Errorf("the warnings are %+v", w)
		}
	})
}

func TestRestore_FailureLeavesNoTaskDespiteGrant(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		allow(f.t, a, control.AllowPool{Appliance: b.name})
		a.replaceDisk()
		b.fake.Inject(btrfstest.Fault{Op: btrfstest.OpSend, Err: syscall.EIO})
		wantCode(f.t, a.restoreFromTask(control.RestoreTask{Task: task, As: "photos"}), control.CodeRunFailed)
		time.Sleep(time.Minute)
		if tasks, replicas := b.overview().Send, a.overview().Receive; len(tasks)+len(replicas) > 0 {
			f.t.Errorf("the restore left %+v and %+v", tasks, replicas)
		}
	})
}

func TestRetention_UnrelatedCloneIsNoFailback(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		a.edit(control.EditTask{Task: task, Set: []byte(`{"keep_target":"last=1"}`)})
		a.handOver(task)
		a.fake.HideShare("photos")
		a.newShare("music", nil)
		a.check(a.fake.CloneSubvolume("music", "photos"))
		a.trigger(a.add("photos", b, daily), true)
		if n := len(b.committed(a, "photos")); n != 2 {
			f.t.Errorf("the replica has %d snapshots, want one of each share", n)
		}
	})
}

func TestProtection_ResendIsRequestedAgainAfterEnable(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		b.eraseReplicas()
		a.fake.Inject(fault(btrfstest.OpSend))
		wantProtection("no_copy", a, a)
		stop(a, task)
		_, err := a.EnableTask(a.ctx(), control.TaskRequest{Task: task})
		a.check(err)
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestDamage_RollbackDoesNotBuildOnIt(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		before, err := a.fake.Snapshots(a.ctx())
		a.check(err)
		b.findDamage()
		a.trigger(task, true)
		a.fake.HideShare("photos")
		a.check(a.fake.CloneSubvolume(before[0].Path(), "photos"))
		a.trigger(task, false)
		wantProtection("safe", a, b)
	})
}

func TestRun_FullRequestedDuringIncrementalRun(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		b.volume.slowCommits(5 * time.Second)
		a.write("photos", map[string]string{"one": "changed"})
		a.trigger(task, false)
		a.trigger(task, true)
		time.Sleep(20 * time.Second)
		if got := b.committed(a, "photos"); len(got) != 3 || !got[2].Parent.IsZero() {
			f.t.Errorf("no full run followed: %q", a.history(task))
		}
	})
}

func TestTakeBack_TargetLost(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		a.handOver(task)
		b.halt()
		a.removeAs(control.RemoveAppliance{Appliance: b.name, Lost: true})
		_, err := a.TakeBack(a.ctx(), control.TaskRequest{Task: task})
		a.check(err)
		a.write("photos", map[string]string{"one": "writable again"})
	})
}

func TestTakeBack_ReplicaModified(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		a.handOver(task)
		for _, snap := range b.committed(a, "photos") {
			b.fake.Tamper(snap.Snapshot)
		}
		_, err := a.TakeBack(a.ctx(), control.TaskRequest{Task: task})
		a.check(err)
		a.write("photos", map[string]string{"one": "writable again"})
	})
}

func TestReverse_PromotedShareWasHandedOver(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		allow(f.t, a, control.AllowPool{Appliance: b.name})
		b.handOver(b.failOver("photos@nas-a").Name)
		_, err := b.ReverseReplica(b.ctx(), control.ReverseReplica{Replica: "photos@nas-a", EverySeconds: 300})
		if err == nil || !slices.Contains(control.AsError(err).Hints, "on nas-a: sudo btrmesh task disable "+task) {
			f.t.Errorf("error is %v", err)
		}
	})
}

func TestHint_DeletedShareNamesWhatRemains(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		a.switchService(false)
		a.fake.HideShare("photos")
		a.wantFirstHint("task restore " + task + " --as photos")
		b.eraseReplicas()
		a.wantFirstHint("task restore " + task + " --as photos")
		a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "local"}))
		a.wantFile("local", "one", "1")
		a.replaceDisk()
		a.wantFirstHint("task disable " + task)
		a.newShare("photos", nil)
		a.switchService(true)
		a.trigger(task, false)
		a.wantFirstHint("task run " + task + " --full")
	})
}

func TestHint_DamagedReplicaWithoutTask(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		b.findDamage()
		stop(a, task)
		b.wantFirstHint("replica snapshots photos@nas-a")
	})
}
