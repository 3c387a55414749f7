package protect

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// withRetention runs test on two paired nodes whose task has the given source and target retention.
func withRetention(t *testing.T, source uint32, target string, test func(f *meshtest.Cluster, a, b *meshtest.Member, task string)) {
	t.Helper()
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.RestartWithRetention(task, source, target)
		test(f, a, b, task)
	})
}

//test:full
func TestRetention_KeepsNewestOnBothSides(t *testing.T) {
	withRetention(t, 1, "1", func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.Churn("photos", 10)
		a.Write("photos", map[string]string{"two": "2"})
		a.Trigger(task, false)
		here, there := a.SnapshotsOf(), b.Committed(a, "photos")
		if len(here) != 1 || len(there) != 1 || here[0].UUID != there[0].Snapshot {
			t.Errorf("%d snapshots on the source, %d on the target, want the newest on both", len(here), len(there))
		}
		if got := a.Last(task).Kind; got != "incremental" {
			t.Errorf("the newest run is %q", got)
		}
	})
}

func TestRetention_FollowsTaskSettings(t *testing.T) {
	withRetention(t, 3, "last=5", func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.Churn("photos", 7)
		time.Sleep(5 * time.Second)
		meshtest.WantKept(a, b, 3, 5)
	})
}

func TestRetention_KeepsBaseWhileTargetIsOffline(t *testing.T) {
	withRetention(t, 1, "1", func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		before := a.SentRuns(task) // a restart may have interrupted the first
		f.Cut(a, b)
		a.Churn("photos", 10)
		f.DropPackets(nil)
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos")
		for _, r := range a.SentRuns(task) {
			if int(r.Number) > len(before) && r.Kind.String() == "full" {
				t.Errorf("run %d was full", r.Number)
			}
		}
	})
}

func TestRetention_RetriesFailedDeletion(t *testing.T) {
	withRetention(t, 1, "1", func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.Fake.Inject(meshtest.Fault("ReleaseSnapshot"))
		b.Fake.Inject(meshtest.Fault("Delete"))
		a.Churn("photos", 5)
		time.Sleep(5 * time.Second)
		meshtest.WantKept(a, b, 1, 1)
		for _, r := range a.RunLog(task) {
			if strings.Contains(r, "failed") {
				t.Errorf("run %s", r)
			}
		}
	})
}

func TestRetention_TargetAcceptsRunWhilePruning(t *testing.T) {
	withRetention(t, 1, "1", func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.Churn("photos", 2)
		b.Volume.SlowDeletes(30 * time.Second)
		a.Write("photos", map[string]string{"two": "2"})
		a.Trigger(task, false)
		a.Write("photos", map[string]string{"two": "3"})
		a.Trigger(task, false)
		if got := a.Last(task); got.Result != control.ResultOK {
			t.Errorf("run %d is %s: %s", got.Number, got.Result, got.Reason)
		}
		b.WantReplicaOf(a, "photos")
		b.Volume.SlowDeletes(0)
	})
}

func TestRunTask_QueuesNewRunWhilePruning(t *testing.T) {
	withRetention(t, 1, "1", func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.Churn("photos", 2)
		a.Volume.SlowDeletes(30 * time.Second)
		a.Write("photos", map[string]string{"two": "2"})
		a.Trigger(task, false)
		last := a.Last(task)
		started, err := a.RunTask(a.Ctx(), control.RunTask{Task: task})
		if err != nil || last.Result != control.ResultOK || started.Already || started.Waiting != "" ||
			started.Run != last.Number+1 {
			t.Errorf("after run %d (%s): RunTask = %+v, %v", last.Number, last.Result, started, err)
		}
		a.Volume.SlowDeletes(0)
	})
}

//test:full
func TestRetention_LoweringUnblocksFullTarget(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.RestartWithRetention(task, 2, "24")
		for i := range 6 {
			a.Write("photos", map[string]string{"big": meshtest.Blob(byte(i), 1<<20)})
			time.Sleep(time.Minute)
		}
		time.Sleep(time.Minute)
		before := len(b.Committed(a, "photos"))
		// Leave no room for another snapshot. Each uses 1 MiB, except the almost empty first one.
		b.Fake.Resize(uint64(before) << 20)
		a.Write("photos", map[string]string{"big": meshtest.Blob(9, 1<<20)})
		time.Sleep(2 * time.Minute)
		a.WantFailure(task, problem.CodeNoSpace, "the reserve is ")
		if there := len(b.Committed(a, "photos")); there != before {
			t.Errorf("%d snapshots on the target, want %d", there, before)
		}
		a.RestartWithRetention(task, 2, "2")
		f.Advance(5 * time.Minute)
		if there := len(b.Committed(a, "photos")); there != 2 {
			t.Errorf("%d snapshots on the target, want 2", there)
		}
		b.WantReplicaOf(a, "photos")
		if got := a.Last(task).Result; got != control.ResultOK && got != control.ResultUnchanged {
			t.Errorf("the last run is %s", got)
		}
	})
}

//test:full
func TestRetention_LoweringUnblocksFullSource(t *testing.T) {
	meshtest.SkipIfRace(t)
	withRetention(t, 5, "5", func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.Churn("photos", 6)
		time.Sleep(5 * time.Second)
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSnapshot, Err: syscall.ENOSPC, Every: true})
		a.Write("photos", map[string]string{"changing": "now"})
		time.Sleep(2 * time.Minute)
		a.WantFailure(task, problem.CodeNoSpace, "pool tank on nas-a is full")
		if here := len(a.SnapshotsOf()); here != 5 {
			t.Errorf("%d snapshots on the source, want 5", here)
		}
		a.RestartWithRetention(task, 1, "5")
		time.Sleep(2 * time.Minute)
		if here := len(a.SnapshotsOf()); here != 1 {
			t.Errorf("%d snapshots on the source, want 1", here)
		}
		a.Fake.Heal()
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos")
		if got := a.Last(task); got.Kind == "full" {
			t.Errorf("run %d is %s", got.Number, got.Kind)
		}
	})
}
