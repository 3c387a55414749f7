package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestCancelTask_CancelsOnBothSides(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		change, err := a.CancelTask(a.ctx(), control.CancelTask{Task: task})
		if err != nil || change.Run != 1 || !change.Cancelled {
			t.Fatalf("cancel: %+v, %v", change, err)
		}
		time.Sleep(2 * time.Second)
		a.wantHistory(task, "1 full cancelled")
		b.wantReceived("photos@nas-a", "1 full cancelled")
		wantRecovered(t, a, b)
	})
}

func TestCancelTask_DoesNotRetryEarly(t *testing.T) {
	halfSent(t, 600, func(f *cluster, a, b *member, task string) {
		t := f.t
		f.cut(a, b)
		time.Sleep(40 * time.Second)
		f.dropPackets(nil)
		a.untilRunning(task)
		if _, err := a.CancelTask(a.ctx(), control.CancelTask{Task: task}); err != nil {
			t.Fatal(err)
		}
		runs := len(a.history(task))
		time.Sleep(time.Minute)
		if got := a.history(task); len(got) != runs {
			t.Errorf("the task restarted early: %q", got)
		}
		a.trigger(task, false) // resolves the open runs
		wantRecovered(t, a, b)
	})
}

func TestCancelTask_FailsWhenIdle(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, _ *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		_, err := a.CancelTask(a.ctx(), control.CancelTask{Task: task})
		wantCode(t, err, control.CodeNotRunning)
	})
}

func TestDisableTask_FinishesCurrentRun(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		change, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task})
		if err != nil || change.Run != 1 || change.Cancelled {
			t.Fatalf("disable: %+v, %v", change, err)
		}
		time.Sleep(3 * time.Minute)
		a.wantHistory(task, "1 full ok")
		a.wantState(task, control.StateDisabled, "")
		_, err = a.RunTask(a.ctx(), control.RunTask{Task: task})
		wantCode(t, err, control.CodeTaskDisabled)
		if again, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task}); err != nil || !again.Unchanged {
			t.Errorf("disable again: %+v, %v", again, err)
		}
		a.write("photos", map[string]string{"two": "changed"})
		if _, err := a.EnableTask(a.ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		a.wantHistory(task, "1 full ok", "2 incremental ok")
		b.wantReplicaOf(a, "photos")
	})
}

func TestDisableTask_NowCancelsRun(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		change, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task, Now: true})
		if err != nil || change.Run != 1 || !change.Cancelled {
			t.Fatalf("disable: %+v, %v", change, err)
		}
		time.Sleep(3 * time.Minute)
		a.wantHistory(task, "1 full cancelled")
		if got := b.committed(a, "photos"); len(got) != 0 {
			t.Errorf("%d snapshots in the replica", len(got))
		}
	})
}

// A requested run must replicate the share as it was at the time of the request.
func TestRunTask_IncludesChangesBeforeRequest(t *testing.T) {
	for name, cancel := range map[string]bool{"during a run": false, "after a cancelled run": true} {
		t.Run(name, func(t *testing.T) {
			halfSent(t, 600, func(f *cluster, a, b *member, task string) {
				if cancel {
					if _, err := a.CancelTask(a.ctx(), control.CancelTask{Task: task}); err != nil {
						f.t.Fatal(err)
					}
					time.Sleep(2 * time.Second)
				}
				a.write("photos", map[string]string{"late": "x"})
				started, err := a.RunTask(a.ctx(), control.RunTask{Task: task})
				if err != nil || started.Already == cancel {
					f.t.Errorf("run: %+v, %v", started, err)
				}
				time.Sleep(30 * time.Second)
				b.wantReplicaOf(a, "photos")
				if before, last := a.history(task)[0], a.last(task); last.AsOf.Before(started.AskedAt) {
					f.t.Errorf("asked at %s: %+v, %+v", started.AskedAt, before, last)
				}
			})
		})
	}
}

func TestServiceOff_FinishesCurrentRun(t *testing.T) {
	skipIfRace(t)
	halfSent(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		change, err := a.Service(a.ctx(), control.SetService{On: false})
		if err != nil || change.RunningRuns != 1 || change.CancelledRuns != 0 {
			t.Fatalf("service off: %+v, %v", change, err)
		}
		time.Sleep(3 * time.Minute)
		a.wantHistory(task, "1 full ok")
		a.wantState(task, control.StateLate, "service is off")
		_, err = a.RunTask(a.ctx(), control.RunTask{Task: task})
		wantCode(t, err, control.CodeServiceOff)
		a.restart()
		time.Sleep(2 * time.Minute)
		a.wantHistory(task, "1 full ok") // the service stays off after a restart
		a.write("photos", map[string]string{"two": "changed"})
		if _, err := a.Service(a.ctx(), control.SetService{On: true}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		a.wantHistory(task, "1 full ok", "2 incremental ok")
		b.wantReplicaOf(a, "photos")
	})
}

func TestServiceOff_NowOnSourceCancelsRun(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, _ *member, task string) {
		t := f.t
		change, err := a.Service(a.ctx(), control.SetService{On: false, Now: true})
		if err != nil || change.CancelledRuns != 1 {
			t.Fatalf("service off: %+v, %v", change, err)
		}
		time.Sleep(2 * time.Second)
		a.wantHistory(task, "1 full cancelled")
	})
}

func TestServiceOff_NowOnTargetCancelsRun(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		change, err := b.Service(b.ctx(), control.SetService{On: false, Now: true})
		if err != nil || change.CancelledRuns != 1 {
			t.Fatalf("service off: %+v, %v", change, err)
		}
		time.Sleep(2 * time.Second)
		a.wantHistory(task, "1 full cancelled")
		time.Sleep(2 * time.Minute)
		a.wantFailure(task, control.CodeServiceOff, "the replication service is off on nas-b")
		if _, err := b.Service(b.ctx(), control.SetService{On: true}); err != nil {
			t.Fatal(err)
		}
		wantRecovered(t, a, b)
	})
}

func TestDisableTask_ReleasesSnapshots(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		off, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task, Release: true})
		if err != nil || off.Released == nil || *off.Released != 1 {
			t.Fatalf("%+v, %v", off, err)
		}
		if left, err := a.fake.Snapshots(a.ctx()); err != nil || len(left) > 0 {
			t.Errorf("snapshots are left: %+v, %v", left, err)
		}
		if _, err := a.EnableTask(a.ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		if _, err := a.RunTask(a.ctx(), control.RunTask{Task: task, Full: true}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

// The share is deleted and its target is lost, so the local snapshot is the only copy.
func TestDisableTask_KeepsOnlyCopy(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.removeAs(control.RemoveAppliance{Appliance: b.name, Lost: true})
		a.fake.HideShare("photos") // never restored
		_, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task, Release: true})
		wantCode(t, err, control.CodeUsage)
		left, err := a.fake.Snapshots(a.ctx())
		if err != nil || len(left) != 1 {
			t.Fatalf("snapshots are %+v, %v", left, err)
		}
		err = a.RestoreTask(a.ctx(), control.RestoreTask{
			Task: task, Snapshot: left[0].Name, As: "photos",
		}, func(control.Operation) error { return nil })
		if files, readErr := a.fake.Files("photos"); err != nil || readErr != nil || files["one"] != "1" {
			t.Errorf("restored files = %v, %v, %v", files, err, readErr)
		}
	})
}
