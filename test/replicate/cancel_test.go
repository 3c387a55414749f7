package replicate

import (
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestCancelTask_CancelsOnBothSides(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		change, err := a.CancelTask(a.Ctx(), control.CancelTask{Task: task})
		if err != nil || change.Run != 1 || !change.Cancelled {
			t.Fatalf("cancel: %+v, %v", change, err)
		}
		time.Sleep(2 * time.Second)
		a.WantHistory(task, "1 full cancelled")
		b.WantReceived("photos@nas-a", "1 full cancelled")
		meshtest.WantRecovered(t, a, b)
	})
}

func TestCancelTask_DoesNotRetryEarly(t *testing.T) {
	meshtest.HalfSent(t, 600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		f.Cut(a, b)
		time.Sleep(40 * time.Second)
		f.DropPackets(nil)
		a.UntilRunning(task)
		if _, err := a.CancelTask(a.Ctx(), control.CancelTask{Task: task}); err != nil {
			t.Fatal(err)
		}
		runs := len(a.RunLog(task))
		time.Sleep(time.Minute)
		if got := a.RunLog(task); len(got) != runs {
			t.Errorf("the task restarted early: %q", got)
		}
		a.Trigger(task, false) // resolves the open runs
		meshtest.WantRecovered(t, a, b)
	})
}

func TestCancelTask_FailsWhenIdle(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		_, err := a.CancelTask(a.Ctx(), control.CancelTask{Task: task})
		meshtest.WantCode(t, err, problem.CodeNotRunning)
	})
}

func TestDisableTask_StopsCurrentRun(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		change, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task})
		if err != nil || change.Run != 1 || !change.Cancelled {
			t.Fatalf("disable: %+v, %v", change, err)
		}
		time.Sleep(3 * time.Minute)
		a.WantHistory(task, "1 full paused")
		a.WantState(task, control.StateDisabled, "")
		_, err = a.RunTask(a.Ctx(), control.RunTask{Task: task})
		meshtest.WantCode(t, err, problem.CodeTaskDisabled)
		if again, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task}); err != nil || !again.Unchanged {
			t.Errorf("disable again: %+v, %v", again, err)
		}
		if _, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		meshtest.WantRecovered(t, a, b)
	})
}

// A requested run must replicate the share as it was at the time of the request.
//
//test:full
func TestRunTask_IncludesChangesBeforeRequest(t *testing.T) {
	for name, cancel := range map[string]bool{"during a run": false, "after a cancelled run": true} {
		t.Run(name, func(t *testing.T) {
			meshtest.HalfSent(t, 600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
				if cancel {
					if _, err := a.CancelTask(a.Ctx(), control.CancelTask{Task: task}); err != nil {
						f.T.Fatal(err)
					}
					time.Sleep(2 * time.Second)
				}
				a.Write("photos", map[string]string{"late": "x"})
				started, err := a.RunTask(a.Ctx(), control.RunTask{Task: task})
				if err != nil || started.Already == cancel {
					f.T.Errorf("run: %+v, %v", started, err)
				}
				time.Sleep(30 * time.Second)
				b.WantReplicaOf(a, "photos")
				if before, last := a.RunLog(task)[0], a.Last(task); last.AsOf.Before(started.AskedAt) {
					f.T.Errorf("asked at %s: %+v, %+v", started.AskedAt, before, last)
				}
			})
		})
	}
}

func TestDisableTask_ReleasesSnapshots(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		off, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task, Release: true})
		if err != nil || off.Released == nil || *off.Released != 1 {
			t.Fatalf("%+v, %v", off, err)
		}
		if left, err := a.Fake.Snapshots(a.Ctx()); err != nil || len(left) > 0 {
			t.Errorf("snapshots are left: %+v, %v", left, err)
		}
		if _, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		if _, err := a.RunTask(a.Ctx(), control.RunTask{Task: task, Full: true}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

// The share is deleted and its target is lost, so the local snapshot is the only copy.
func TestDisableTask_KeepsOnlyCopy(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.RemoveAs(control.RemoveAppliance{Appliance: b.Name, Lost: true})
		a.Fake.HideShare("photos") // never restored
		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task, Release: true})
		meshtest.WantCode(t, err, problem.CodeUsage)
		left, err := a.Fake.Snapshots(a.Ctx())
		if err != nil || len(left) != 1 {
			t.Fatalf("snapshots are %+v, %v", left, err)
		}
		err = a.RestoreShare(a.Ctx(), control.RestoreShare{
			Share: task, At: left[0].Name, As: "photos",
		}, func(control.Operation) error { return nil })
		if files, readErr := a.Fake.Files("photos"); err != nil || readErr != nil || files["one"] != "1" {
			t.Errorf("restored files = %v, %v, %v", files, err, readErr)
		}
	})
}
