package mesh

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// withRetention runs test on two paired nodes whose task has the given source and target retention.
func withRetention(t *testing.T, source uint32, target string, test func(f *cluster, a, b *member, task string)) {
	t.Helper()
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		a.restartWithRetention(task, source, target)
		test(f, a, b, task)
	})
}

// wantKept checks how many snapshots are on either side.
func wantKept(source, target *member, here, there int) {
	source.t.Helper()
	if h, th := len(source.snapshots()), len(target.committed(source, "photos")); h != here || th != there {
		source.t.Errorf("%d snapshots on the source, %d on the target, want %d and %d", h, th, here, there)
	}
}

func TestRetention_KeepsNewestOnBothSides(t *testing.T) {
	withRetention(t, 1, "1", func(f *cluster, a, b *member, task string) {
		t := f.t
		a.churn("photos", 10)
		a.write("photos", map[string]string{"two": "2"})
		a.trigger(task, false)
		here, there := a.snapshots(), b.committed(a, "photos")
		if len(here) != 1 || len(there) != 1 || here[0].UUID != there[0].Snapshot {
			t.Errorf("%d snapshots on the source, %d on the target, want the newest on both", len(here), len(there))
		}
		if got := a.last(task).Kind; got != "incremental" {
			t.Errorf("the newest run is %q", got)
		}
	})
}

func TestRetention_FollowsTaskSettings(t *testing.T) {
	withRetention(t, 3, "last=5", func(_ *cluster, a, b *member, _ string) {
		a.churn("photos", 7)
		time.Sleep(5 * time.Second)
		wantKept(a, b, 3, 5)
	})
}

func TestRetention_KeepsBaseWhileTargetIsOffline(t *testing.T) {
	withRetention(t, 1, "1", func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		before := a.sentRuns(task) // a restart may have interrupted the first
		f.cut(a, b)
		a.churn("photos", 10)
		f.dropPackets(nil)
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "photos")
		for _, r := range a.sentRuns(task) {
			if int(r.Number) > len(before) && r.Kind.String() == "full" {
				t.Errorf("run %d was full", r.Number)
			}
		}
	})
}

func TestRetention_RetriesFailedDeletion(t *testing.T) {
	withRetention(t, 1, "1", func(f *cluster, a, b *member, task string) {
		t := f.t
		a.fake.Inject(fault("ReleaseSnapshot"))
		b.fake.Inject(fault("Delete"))
		a.churn("photos", 5)
		time.Sleep(5 * time.Second)
		wantKept(a, b, 1, 1)
		for _, r := range a.history(task) {
			if strings.Contains(r, "failed") {
				t.Errorf("run %s", r)
			}
		}
	})
}

func TestRetention_TargetAcceptsRunWhilePruning(t *testing.T) {
	withRetention(t, 1, "1", func(f *cluster, a, b *member, task string) {
		t := f.t
		a.churn("photos", 2)
		b.volume.slowDeletes(30 * time.Second)
		a.write("photos", map[string]string{"two": "2"})
		a.trigger(task, false)
		a.write("photos", map[string]string{"two": "3"})
		a.trigger(task, false)
		if got := a.last(task); got.Result != control.ResultOK {
			t.Errorf("run %d is %s: %s", got.Number, got.Result, got.Reason)
		}
		b.wantReplicaOf(a, "photos")
		b.volume.slowDeletes(0)
	})
}

func TestRunTask_QueuesNewRunWhilePruning(t *testing.T) {
	withRetention(t, 1, "1", func(f *cluster, a, b *member, task string) {
		t := f.t
		a.churn("photos", 2)
		a.volume.slowDeletes(30 * time.Second)
		a.write("photos", map[string]string{"two": "2"})
		a.trigger(task, false)
		last := a.last(task)
		started, err := a.RunTask(a.ctx(), control.RunTask{Task: task})
		if err != nil || last.Result != control.ResultOK || started.Already || started.Waiting != "" ||
			started.Run != last.Number+1 {
			t.Errorf("after run %d (%s): RunTask = %+v, %v", last.Number, last.Result, started, err)
		}
		a.volume.slowDeletes(0)
	})
}

func TestRetention_LoweringUnblocksFullTarget(t *testing.T) {
	skipIfRace(t)
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		for i := range 6 {
			a.write("photos", map[string]string{"big": blob(byte(i), 1<<20)})
			time.Sleep(time.Minute)
		}
		time.Sleep(time.Minute)
		before := len(b.committed(a, "photos"))
		// Leave no room for another snapshot. Each uses 1 MiB, except the almost empty first one.
		b.fake.Resize(uint64(before) << 20)
		a.write("photos", map[string]string{"big": blob(9, 1<<20)})
		time.Sleep(2 * time.Minute)
		a.wantFailure(task, control.CodeNoSpace, "the reserve is 5%")
		if there := len(b.committed(a, "photos")); there != before {
			t.Errorf("%d snapshots on the target, want %d", there, before)
		}
		a.restartWithRetention(task, 2, "2")
		time.Sleep(5 * time.Minute)
		if there := len(b.committed(a, "photos")); there != 2 {
			t.Errorf("%d snapshots on the target, want 2", there)
		}
		b.wantReplicaOf(a, "photos")
		if got := a.last(task).Result; got != control.ResultOK && got != control.ResultUnchanged {
			t.Errorf("the last run is %s", got)
		}
	})
}

func TestRetention_LoweringUnblocksFullSource(t *testing.T) {
	skipIfRace(t)
	withRetention(t, 5, "5", func(f *cluster, a, b *member, task string) {
		t := f.t
		a.churn("photos", 6)
		time.Sleep(5 * time.Second)
		a.fake.Inject(btrfstest.Fault{Op: btrfstest.OpSnapshot, Err: syscall.ENOSPC, Every: true})
		a.write("photos", map[string]string{"changing": "now"})
		time.Sleep(2 * time.Minute)
		a.wantFailure(task, control.CodeNoSpace, "pool tank on nas-a is full")
		if here := len(a.snapshots()); here != 5 {
			t.Errorf("%d snapshots on the source, want 5", here)
		}
		a.restartWithRetention(task, 1, "5")
		time.Sleep(2 * time.Minute)
		if here := len(a.snapshots()); here != 1 {
			t.Errorf("%d snapshots on the source, want 1", here)
		}
		a.fake.Heal()
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "photos")
		if got := a.last(task); got.Kind == "full" {
			t.Errorf("run %d is %s", got.Number, got.Kind)
		}
	})
}
