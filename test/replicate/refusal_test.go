package replicate

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func TestRun_DeletedBaseRequiresFullSend(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.MustDeleteSnapshots()
		time.Sleep(time.Minute)
		a.WantFailure(task, problem.CodeNoCommonSnapshot,
			"photos-nas-b has no snapshot in common with nas-b any more; a full send of ~")
		a.WantState(task, control.StateRefused, "no snapshot in common")
		if got := a.Last(task).Error.Hints; len(got) != 1 || got[0].String() != "sudo btrmesh task run photos-nas-b --full" {
			t.Errorf("hints: %q", got)
		}
		if got := len(a.SnapshotsOf()); got != 1 {
			t.Errorf("%d snapshots, want one of the current state", got)
		}
		a.Trigger(task, true)
		if got := a.Last(task); got.Kind != "full" || got.Result != control.ResultOK {
			t.Errorf("run %d is %s %s", got.Number, got.Kind, got.Result)
		}
		b.WantReplicaOf(a, "photos")
		if got := len(b.Committed(a, "photos")); got != 2 {
			t.Errorf("%d snapshots in the replica, want the old one too", got)
		}
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(time.Minute)
		if got := a.Last(task); got.Kind != "incremental" || got.Result != control.ResultOK {
			t.Errorf("run %d is %s %s", got.Number, got.Kind, got.Result)
		}
	})
}

// A restored share may be older than the last snapshot of the share that it replaces.
func TestRun_SendsReplacementShareWithoutNewWrites(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "new"}))
		a.Write("new", map[string]string{"only-here": "x"})
		a.Write("photos", map[string]string{"two": "changed"})
		a.Trigger(task, false)
		a.Fake.HideShare("photos")
		if err := a.Fake.RenameShare("new", "photos"); err != nil {
			f.T.Fatal(err)
		}
		a.Trigger(task, false)
		b.WantReplicaOf(a, "photos")
	})
}

func TestRun_LeavesModifiedReplicaUntouched(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		b.Fake.Tamper(b.Committed(a, "photos")[0].Snapshot)
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(time.Minute)
		a.WantFailure(task, problem.CodeReplicaModified,
			"photos@nas-a on nas-b was made writable by hand; it was left untouched.")
		a.WantState(task, control.StateRefused, "made writable by hand")
		found, err := b.Replicas(b.Ctx(), control.Where{})
		if err != nil || found[0].State != control.StateRefused ||
			found[0].Reason.String() != "made writable by hand: it is writable" {
			t.Errorf("replicas are %+v, %v", found, err)
		}
		if got := len(b.Committed(a, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica", got)
		}
	})
}

func TestFullRun_RepairsModifiedReplica(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		b.Fake.Tamper(b.Committed(a, "photos")[0].Snapshot)
		time.Sleep(time.Minute)
		a.Trigger(task, true)
		if got := a.Last(task); got.Result != control.ResultOK {
			t.Errorf("run %d is %s: %s", got.Number, got.Result, got.Reason)
		}
	})
}

func TestFullRun_RequestSurvivesFailedAttempt(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		for _, s := range a.SnapshotsOf() {
			if err := a.Fake.ReleaseSnapshot(a.Ctx(), s, s.Tasks[0]); err != nil {
				t.Fatal(err)
			}
		}
		a.Fake.Inject(meshtest.Fault(btrfstest.OpSend))
		a.Trigger(task, true)
		time.Sleep(2 * time.Minute)
		if got := a.Last(task); got.Result != control.ResultOK && got.Result != control.ResultUnchanged {
			t.Errorf("run %d is %s: %s", got.Number, got.Result, got.Reason)
		}
	})
}

func TestSpace_RefusedBeforeSending(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		b.Fake.Resize(1 << 20)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		time.Sleep(time.Minute)
		a.WantFailure(task, problem.CodeNoSpace,
			"nas-b:tank has 1.0 MiB free, the run needs ~1.0 MiB and the reserve is 51.2 KiB. Nothing was sent.")
		a.WantState(task, control.StateRefused, "the reserve is 51.2 KiB")
		if got := a.Last(task).DataBytes; got != 0 {
			t.Errorf("%d data bytes", got)
		}
		b.Fake.Resize(1 << 30)
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestRun_FirstRunDoesNotWaitForEstimate(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewBigShare("photos")
		a.Volume.SlowWalks(time.Hour)
		a.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		b.WantReplicaOf(a, "photos")
	})
}

//test:race
func TestSpace_LateEstimateEndsRun(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewBigShare("photos")
		b.Fake.Resize(1 << 20)
		a.Volume.SlowWalks(20 * time.Second)
		a.Volume.Slow(10 << 10)
		task := a.Add("photos", b, 60)
		time.Sleep(25 * time.Second)
		a.WantFailure(task, problem.CodeNoSpace, "the run needs ~2.0 MiB")
	})
}

//test:race
func TestSpace_ConcurrentRunsKeepReserve(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"a": meshtest.Blob(1, 2<<20)})
		a.NewShare("music", map[string]string{"a": meshtest.Blob(2, 2<<20)})
		b.Fake.Resize(3 << 20)
		a.Volume.Slow(100 << 10)
		tasks := []string{a.Add("photos", b, 3600), a.Add("music", b, 3600)}
		done := func(task string) bool { return a.Last(task).Result == control.ResultOK }
		for range 60 {
			time.Sleep(time.Second)
			if space, err := b.Fake.Space(); err != nil || space.Free < pools.Reserve(space)-64<<10 {
				t.Fatalf("%d bytes are free, %v; %q, %q", space.Free, err, a.RunLog(tasks[0]), a.RunLog(tasks[1]))
			}
		}
		if done(tasks[0]) {
			slices.Reverse(tasks)
		}
		if !done(tasks[1]) {
			t.Errorf("neither run succeeded: %q, %q", a.RunLog(tasks[0]), a.RunLog(tasks[1]))
		}
		a.WantFailure(tasks[0], problem.CodeNoSpace, "the reserve is 153.6 KiB")
	})
}

func TestSpace_RecoversAfterPoolFillsUp(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.ENOSPC, Bytes: 100, Every: true})
		a.Trigger(task, false)
		a.WantFailure(task, problem.CodeNoSpace, "the pool filled up")
		b.Fake.Heal()
		meshtest.WantRecovered(t, a, b)
	})
}

func TestRun_ReportsTargetIOError(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EIO, Every: true})
		a.Write("photos", map[string]string{"two": "changed"})
		f.Advance(5 * time.Minute)
		a.UntilFailed(task) // a retry may be active, or the last outcome still unknown
		a.WantFailure(task, "io", "input/output error")
		if got := len(a.RunLog(task)); got > 20 {
			t.Errorf("%d runs in 5 minutes", got)
		}
		b.Fake.Heal()
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestRun_SourceIOErrorKeepsReplica(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSend, Err: syscall.EIO, Every: true})
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		a.WantFailure(task, problem.CodeInternal, "input/output error")
		if got := len(b.Committed(a, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica", got)
		}
		a.Fake.Heal()
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestRun_ErrorAfterCommitKeepsBase(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EIO, Late: true})
		time.Sleep(2 * time.Minute)
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		if got := a.Last(task); got.Result != control.ResultOK && got.Result != control.ResultUnchanged {
			t.Errorf("%q: %s", a.RunLog(task), got.Reason)
		}
		b.WantReplicaOf(a, "photos")
	})
}

func TestRun_ReportsMissingShare(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		bring := a.Fake.HideShare("photos")
		time.Sleep(time.Minute)
		a.WantFailure(task, problem.CodeShareNotFound, `no share "photos" on nas-a.`)
		bring()
		time.Sleep(time.Minute)
		a.WantState(task, control.StateOK, "")
	})
}

func TestServiceOff_TargetCatchesUpAfterwards(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if _, err := b.Service(b.Ctx(), control.SetService{On: false}); err != nil {
			t.Fatal(err)
		}
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(time.Minute)
		a.WantFailure(task, problem.CodeServiceOff, "the replication service is off on nas-b.")
		time.Sleep(3 * time.Minute)
		if _, err := b.Service(b.Ctx(), control.SetService{On: true}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestRun_WaitsForTargetPool(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		b.Volume.Unmount(&btrfs.UnmountedError{On: "/"})
		b.Restart()
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(time.Minute)
		a.WantFailure(task, problem.CodePoolAbsent,
			"nas-b: pool tank is not mounted: /fake/tank is a directory of the file system at /; nothing was written.")
		b.Volume.Unmount(nil)
		time.Sleep(90 * time.Second)
		b.WantReplicaOf(a, "photos")
	})
}

func TestRun_WaitsForSourcePool(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		a.Volume.Unmount(&btrfs.UnmountedError{On: "/"})
		a.Restart()
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(30 * time.Second)
		a.WantState(task, control.StateWaiting, "pool tank is not mounted")
		time.Sleep(3 * time.Minute)
		a.WantState(task, control.StateLate, "pool tank is not mounted")
		a.WantHistory(task, "1 full ok")
		a.WantLate(task, control.Critical, "pool tank is not mounted: /fake/tank is a directory of the file system at /")
		a.Volume.Unmount(nil)
		time.Sleep(15 * time.Second)
		b.WantReplicaOf(a, "photos")
	})
}

func TestStatus_PrefersCurrentReasonToPastFailure(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if _, err := b.DenyPool(b.Ctx(), control.DenyPool{Pool: "tank", Appliance: "nas-a"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		a.WantState(task, control.StateRefused, "does not let nas-a write")
		if _, err := a.Service(a.Ctx(), control.SetService{On: false}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if got := a.Shown(task); got.Reason.String() != "service is off" {
			t.Errorf("%s is %s: %q", task, got.State, got.Reason)
		}
	})
}

func TestLostAck_ResolvedWhenPoolMountsLate(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		dropCommitAck(f, a, b)
		time.Sleep(3 * time.Second)
		b.Crash()
		b.Reopen(task, 1) // b crashed between committing and recording the commit
		f.DropPackets(nil)
		b.Volume.Unmount(&btrfs.UnmountedError{On: "/"})
		b.Start()
		time.Sleep(time.Minute)
		b.Volume.Unmount(nil)
		time.Sleep(2 * time.Minute)
		if got := a.RunLog(task)[0]; got != "1 full ok" {
			t.Errorf("first run: %s", got)
		}
	})
}

func TestRun_ReportsRemovalByTarget(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		b.Remove(a)
		time.Sleep(2 * time.Minute)
		a.WantFailure(task, problem.CodePeerRemoved, "nas-b no longer accepts nas-a as a member.")
		a.WantState(task, control.StateRefused, "")
	})
}
