package restore

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// wantNoRestoreLeftovers checks that a restore from m left no task, snapshot or replica on either side.
func wantNoRestoreLeftovers(m *meshtest.Member, to *meshtest.Member) {
	m.T.Helper()
	if tasks, held := m.Overview().Send, m.SnapshotsOf(); len(tasks) != 0 || len(held) != 0 {
		m.T.Errorf("%s still has the tasks %+v, which hold %+v", m.Name, tasks, held)
	}
	from, err := to.ShowAppliance(to.Ctx(), control.ApplianceRequest{Appliance: m.Name})
	if list := to.Overview().Receive; err != nil || len(from.AddTasks) != 0 || len(list) != 0 {
		m.T.Errorf("the restore left a replica or task: %+v, %q, %v", list, from.AddTasks, err)
	}
}

func TestRestoreTask_FetchesSnapshotFromTarget(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		first, err := a.Fake.Files("photos")
		if err != nil {
			t.Fatal(err)
		}
		old := a.SnapshotsOf()[0].Name
		a.Churn("photos", 5) // the source keeps two
		for as, req := range map[string]control.RestoreShare{
			"photos-then": {Share: task, As: "photos-then", At: old},
			"photos-now":  {Share: task, As: "photos-now"},
		} {
			if err := a.RestoreAs(req); err != nil {
				t.Fatalf("%s: %v", as, err)
			}
		}
		then, err := a.Fake.Files("photos-then")
		if err != nil || len(then) != len(first) {
			t.Errorf("restored: %q, %v, want %q", then, err, first)
		}
		meshtest.WantCode(t, a.RestoreAs(control.RestoreShare{Share: task, As: "photos-then", At: old}), problem.CodeShareExists)
		err = a.RestoreAs(control.RestoreShare{Share: task, As: "x", At: "20010101T000000Z"})
		if none, ok := errors.AsType[*problem.Error](err); !ok || none.Code != problem.CodeSnapshotNotFound ||
			len(none.Facts) != len(b.Committed(a, "photos")) || !slices.Contains(phrase.Strings(none.Facts), old) {
			t.Errorf("for an unknown snapshot: %+v", err)
		}
		a.View(func(tx *state.Tx) error {
			_, granted, err := tx.Grant(b.Identity.ID(), a.Fake.UUID())
			if granted {
				t.Error("nas-b may still write into the pool of nas-a")
			}
			return err
		})
		wantNoRestoreLeftovers(b, a)
		time.Sleep(2 * time.Minute)
	})
}

// The requester accepts the snapshot only while it is waiting for the restore.
//
//test:full
func TestRestoreTask_StopsWhenRequesterRestarts(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		time.Sleep(time.Minute)
		old := a.SnapshotsOf()[0].Name
		a.Churn("photos", 5)
		b.Volume.Slow(64 << 10)
		ended := make(chan error)
		go func() { ended <- a.RestoreAs(control.RestoreShare{Share: task, As: "photos-then", At: old}) }()
		time.Sleep(5 * time.Second)
		a.Restart()
		if err := <-ended; err == nil {
			t.Error("restored, though the daemon was stopped")
		}
		f.Advance(10 * time.Minute)
		wantNoRestoreLeftovers(b, a)
		b.Volume.Slow(0)
		if err := a.RestoreAs(control.RestoreShare{Share: task, As: "photos-then", At: old}); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
	})
}

// The target has only the later of two snapshots that were taken in the same second.
func TestRestoreTask_TwoSnapshotsInOneSecond(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) { // b does not have the restored snapshot
		t := f.T
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		a.NewShare("photos", map[string]string{"one": "1"})
		a.Add("photos", b, 60)
		time.Sleep(300 * time.Millisecond)
		a.Write("photos", map[string]string{"one": "changed"})
		task := a.Add("photos", c, 60)
		time.Sleep(5 * time.Second)
		a.Halt()
		a.Fake = a.Cluster.NewFake("tank")
		a.Volume = a.Cluster.NewVolume(a.Fake)
		a.Start()
		time.Sleep(20 * time.Second)
		if _, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"}); err != nil {
			t.Fatal(err)
		}
		if err := a.RestoreAs(control.RestoreShare{Share: task, As: "photos"}); err != nil {
			t.Fatal(err)
		}
		if files, err := a.Fake.Files("photos"); err != nil || files["one"] != "changed" {
			t.Errorf("restored files = %v, %v", files, err)
		}
	})
}

func TestRestoreTask_FailsBeforeFirstRun(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", nil)
		a.SwitchService(false)
		err := a.RestoreAs(control.RestoreShare{Share: a.Add("photos", b, 60), As: "photos-then"})
		if err == nil || err.Error() != "photos-nas-b has replicated nothing yet." {
			f.T.Error(err)
		}
	})
}

//test:race
func TestRestoreTask_InterruptedRestoreDoesNotAnswerAnother(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		for _, version := range []string{"A", "B", "C", "D"} {
			a.Write("photos", map[string]string{"version": version, "big": meshtest.Blob(1, 128<<10)})
			a.Trigger(task, false)
		}
		snapshots := b.Committed(a, "photos")
		first := control.RestoreShare{Share: task, As: "then", At: snapshots[1].Dir}
		second := control.RestoreShare{Share: task, As: "then", At: snapshots[2].Dir}
		b.Volume.Slow(8 << 10)
		ctx, interrupt := context.WithTimeout(a.Ctx(), 2*time.Second)
		defer interrupt()
		if err := a.RestoreShare(ctx, first, func(control.Operation) error { return nil }); err == nil {
			f.T.Fatal("the first restore ended before the interruption")
		}
		meshtest.WantCode(f.T, a.RestoreAs(second), "operation_running")

		_, err := a.CancelTask(a.Ctx(), control.CancelTask{Task: task})
		a.Check(err)
		a.Check(a.RestoreAs(second))
		a.WantFile("then", "version", "B")
	})
}

func TestRestoreTask_ReadsFromThePoolOfTheTask(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.Write("photos", map[string]string{"one": "newer"})
		task := a.AddToSecondPool(b)
		a.ReplaceDisk()
		a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "photos"}))
		a.WantFile("photos", "one", "newer")
	})
}

func TestRestore_TestOnTheSourceLeavesNothing(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.MustDeleteSnapshots()
		end := a.RehearseRestore("photos")
		if end.Error != nil || end.Verified.Tested != b.NewestName(a, "photos") || end.Restore.Parts[0].From != "nas-b:tank" {
			f.T.Errorf("the test ended with %+v", end)
		}
		if shares, err := a.Shares(a.Ctx(), control.Where{}); err != nil || len(shares) != 1 {
			f.T.Errorf("the shares are %+v, %v", shares, err)
		}
	})
}
