package mesh

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
)

func TestRun_DeletedBaseRequiresFullSend(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.deleteSnapshots()
		time.Sleep(time.Minute)
		a.wantFailure(task, control.CodeNoCommonSnapshot,
			"photos-nas-b has no snapshot in common with nas-b any more; a full send of ~")
		a.wantState(task, control.StateRefused, "no snapshot in common")
		if got := a.last(task).Error.Hints; len(got) != 1 || got[0] != "sudo btrmesh task run photos-nas-b --full" {
			t.Errorf("hints: %q", got)
		}
		if got := len(a.snapshots()); got != 1 {
			t.Errorf("%d snapshots, want one of the current state", got)
		}
		a.trigger(task, true)
		if got := a.last(task); got.Kind != "full" || got.Result != control.ResultOK {
			t.Errorf("run %d is %s %s", got.Number, got.Kind, got.Result)
		}
		b.wantReplicaOf(a, "photos")
		if got := len(b.committed(a, "photos")); got != 2 {
			t.Errorf("%d snapshots in the replica, want the old one too", got)
		}
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(time.Minute)
		if got := a.last(task); got.Kind != "incremental" || got.Result != control.ResultOK {
			t.Errorf("run %d is %s %s", got.Number, got.Kind, got.Result)
		}
	})
}

// A restored share may be older than the last snapshot of the share that it replaces.
func TestRun_SendsReplacementShareWithoutNewWrites(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "new"}))
		a.write("new", map[string]string{"only-here": "x"})
		a.write("photos", map[string]string{"two": "changed"})
		a.trigger(task, false)
		a.fake.HideShare("photos")
		if err := a.fake.RenameShare("new", "photos"); err != nil {
			f.t.Fatal(err)
		}
		a.trigger(task, false)
		b.wantReplicaOf(a, "photos")
	})
}

func TestRun_LeavesModifiedReplicaUntouched(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		b.fake.Tamper(b.committed(a, "photos")[0].Snapshot)
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(time.Minute)
		a.wantFailure(task, control.CodeReplicaModified,
			"photos@nas-a on nas-b was made writable by hand; it was left untouched.")
		a.wantState(task, control.StateRefused, "made writable by hand")
		found, err := b.Replicas(b.ctx(), control.Where{})
		if err != nil || found[0].State != control.StateRefused ||
			found[0].Reason != "made writable by hand: it is writable" {
			t.Errorf("replicas are %+v, %v", found, err)
		}
		if got := len(b.committed(a, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica", got)
		}
	})
}

func TestFullRun_RepairsModifiedReplica(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		b.fake.Tamper(b.committed(a, "photos")[0].Snapshot)
		time.Sleep(time.Minute)
		a.trigger(task, true)
		if got := a.last(task); got.Result != control.ResultOK {
			t.Errorf("run %d is %s: %s", got.Number, got.Result, got.Reason)
		}
	})
}

func TestFullRun_RequestSurvivesFailedAttempt(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		for _, s := range a.snapshots() {
			if err := a.fake.ReleaseSnapshot(a.ctx(), s, s.Tasks[0]); err != nil {
				t.Fatal(err)
			}
		}
		a.fake.Inject(fault(btrfstest.OpSend))
		a.trigger(task, true)
		time.Sleep(2 * time.Minute)
		if got := a.last(task); got.Result != control.ResultOK && got.Result != control.ResultUnchanged {
			t.Errorf("run %d is %s: %s", got.Number, got.Result, got.Reason)
		}
	})
}

func TestSpace_RefusedBeforeSending(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		b.fake.Resize(1 << 20)
		a.write("photos", map[string]string{"big": blob(1, 1<<20)})
		time.Sleep(time.Minute)
		a.wantFailure(task, control.CodeNoSpace,
			"nas-b:tank has 1.0 MiB free, the run needs ~1.0 MiB and the reserve is 5%. Nothing was sent.")
		a.wantState(task, control.StateRefused, "the reserve is 5%")
		if got := a.last(task).DataBytes; got != 0 {
			t.Errorf("%d data bytes", got)
		}
		b.fake.Resize(1 << 30)
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestRun_FirstRunDoesNotWaitForEstimate(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newBigShare("photos")
		a.volume.slowWalks(time.Hour)
		a.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		b.wantReplicaOf(a, "photos")
	})
}

func TestSpace_LateEstimateEndsRun(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newBigShare("photos")
		b.fake.Resize(1 << 20)
		a.volume.slowWalks(20 * time.Second)
		a.volume.slow(10 << 10)
		task := a.add("photos", b, 60)
		time.Sleep(25 * time.Second)
		a.wantFailure(task, control.CodeNoSpace, "the run needs ~2.0 MiB")
	})
}

func TestSpace_ConcurrentRunsKeepReserve(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"a": blob(1, 2<<20)})
		a.newShare("music", map[string]string{"a": blob(2, 2<<20)})
		b.fake.Resize(3 << 20)
		a.volume.slow(100 << 10)
		tasks := []string{a.add("photos", b, 3600), a.add("music", b, 3600)}
		done := func(task string) bool { return a.last(task).Result == control.ResultOK }
		for range 60 {
			time.Sleep(time.Second)
			if space, err := b.fake.Space(); err != nil || space.Free < pools.Reserve(space)-64<<10 {
				t.Fatalf("%d bytes are free, %v; %q, %q", space.Free, err, a.history(tasks[0]), a.history(tasks[1]))
			}
		}
		if done(tasks[0]) {
			slices.Reverse(tasks)
		}
		if !done(tasks[1]) {
			t.Errorf("neither run succeeded: %q, %q", a.history(tasks[0]), a.history(tasks[1]))
		}
		a.wantFailure(tasks[0], control.CodeNoSpace, "the reserve is 5%")
	})
}

func TestSpace_RecoversAfterPoolFillsUp(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		b.fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.ENOSPC, Bytes: 100, Every: true})
		a.trigger(task, false)
		a.wantFailure(task, control.CodeNoSpace, "the pool filled up")
		b.fake.Heal()
		wantRecovered(t, a, b)
	})
}

func TestRun_ReportsTargetIOError(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		b.fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EIO, Every: true})
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(5 * time.Minute)
		a.untilFailed(task) // a retry may be active, or the last outcome still unknown
		a.wantFailure(task, "io", "input/output error")
		if got := len(a.history(task)); got > 20 {
			t.Errorf("%d runs in 5 minutes", got)
		}
		b.fake.Heal()
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestRun_SourceIOErrorKeepsReplica(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.fake.Inject(btrfstest.Fault{Op: btrfstest.OpSend, Err: syscall.EIO, Every: true})
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		a.wantFailure(task, control.CodeInternal, "input/output error")
		if got := len(b.committed(a, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica", got)
		}
		a.fake.Heal()
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestRun_ErrorAfterCommitKeepsBase(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		b.fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EIO, Late: true})
		time.Sleep(2 * time.Minute)
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		if got := a.last(task); got.Result != control.ResultOK && got.Result != control.ResultUnchanged {
			t.Errorf("%q: %s", a.history(task), got.Reason)
		}
		b.wantReplicaOf(a, "photos")
	})
}

func TestRun_ReportsMissingShare(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		bring := a.fake.HideShare("photos")
		time.Sleep(time.Minute)
		a.wantFailure(task, control.CodeShareNotFound, `no share "photos" on nas-a.`)
		bring()
		time.Sleep(time.Minute)
		a.wantState(task, control.StateOK, "")
	})
}

func TestServiceOff_TargetCatchesUpAfterwards(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if _, err := b.Service(b.ctx(), control.SetService{On: false}); err != nil {
			t.Fatal(err)
		}
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(time.Minute)
		a.wantFailure(task, control.CodeServiceOff, "the replication service is off on nas-b.")
		time.Sleep(3 * time.Minute)
		if _, err := b.Service(b.ctx(), control.SetService{On: true}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestRun_WaitsForTargetPool(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		b.volume.unmount(&btrfs.UnmountedError{On: "/"})
		b.restart()
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(time.Minute)
		a.wantFailure(task, control.CodePoolAbsent,
			"nas-b: pool tank is not mounted: /fake/tank is a directory of the file system at /; nothing was written.")
		b.volume.unmount(nil)
		time.Sleep(90 * time.Second)
		b.wantReplicaOf(a, "photos")
	})
}

func TestRun_WaitsForSourcePool(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		a.volume.unmount(&btrfs.UnmountedError{On: "/"})
		a.restart()
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(30 * time.Second)
		a.wantState(task, control.StateWaiting, "pool tank is not mounted")
		time.Sleep(3 * time.Minute)
		a.wantState(task, control.StateLate, "pool tank is not mounted")
		a.wantHistory(task, "1 full ok")
		a.wantLate(task, control.Critical, "pool tank is not mounted: /fake/tank is a directory of the file system at /")
		a.volume.unmount(nil)
		time.Sleep(15 * time.Second)
		b.wantReplicaOf(a, "photos")
	})
}

func TestStatus_PrefersCurrentReasonToPastFailure(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if _, err := b.DenyPool(b.ctx(), control.DenyPool{Pool: "tank", Appliance: "nas-a"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		a.wantState(task, control.StateRefused, "does not let nas-a write")
		if _, err := a.Service(a.ctx(), control.SetService{On: false}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if got := a.shown(task); got.Reason != "service is off" {
			t.Errorf("%s is %s: %q", task, got.State, got.Reason)
		}
	})
}

func TestLostAck_ResolvedWhenPoolMountsLate(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		f.dropCommitAck(a, b)
		time.Sleep(3 * time.Second)
		b.crash()
		b.reopen(task, 1) // b crashed between committing and recording the commit
		f.dropPackets(nil)
		b.volume.unmount(&btrfs.UnmountedError{On: "/"})
		b.start()
		time.Sleep(time.Minute)
		b.volume.unmount(nil)
		time.Sleep(2 * time.Minute)
		if got := a.history(task)[0]; got != "1 full ok" {
			t.Errorf("first run: %s", got)
		}
	})
}

func TestRun_ReportsRemovalByTarget(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		b.remove(a)
		time.Sleep(2 * time.Minute)
		a.wantFailure(task, control.CodePeerRemoved, "nas-b no longer accepts nas-a as a member.")
		a.wantState(task, control.StateRefused, "")
	})
}
