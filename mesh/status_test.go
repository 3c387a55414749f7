package mesh

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/peers"
	"btrmesh/state"
)

func TestStatus_HealthyPair(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(30 * time.Second)
		here, there := a.overview(), b.overview()
		if !here.Node.ServiceOn || here.Node.Appliance != "nas-a" || here.Node.Port != peers.DefaultPort ||
			len(here.Warnings)+len(there.Warnings) != 0 {
			t.Errorf("status: %+v, warnings of nas-b: %+v", here, there.Warnings)
		}
		if len(here.Send) != 1 || here.Send[0].State != control.StateOK || here.Send[0].Last.Number != 1 ||
			here.Send[0].NextAt.IsZero() {
			t.Errorf("tasks of nas-a: %+v", here.Send)
		}
		if r := there.Receive; len(r) != 1 || r[0].State != control.StateOK || r[0].Name != "photos@nas-a" ||
			r[0].EverySeconds != 60 || r[0].Task != task {
			t.Errorf("replicas of nas-b: %+v", r)
		}
		if p := here.Appliances[1]; p.State != control.Online || p.Address != "10.0.0.2" || p.RTTSeconds == nil ||
			*p.RTTSeconds <= 0 || p.Receives != 1 {
			t.Errorf("nas-b as nas-a sees it: %+v", p)
		}
		if p := there.Appliances[1]; p.Sends != 1 || p.Version != "test" {
			t.Errorf("nas-a as nas-b sees it: %+v", p)
		}
		shown := a.shown(task)
		if shown.KeepSource != 2 || shown.KeepTarget != "last=24,hourly=24,daily=14,weekly=8,monthly=6" ||
			shown.Replica != "photos@nas-a" || shown.Base != a.snapshots()[0].Name {
			t.Errorf("task: %+v", shown)
		}
	})
}

func TestStatus_FiltersByAppliance(t *testing.T) {
	withTwoTargets(t, func(f *cluster, a, b, c *member) {
		t := f.t
		a.newShare("photos", map[string]string{"one": "1"})
		a.add("photos", b, 60)
		a.add("photos", c, 60)
		time.Sleep(10 * time.Second)
		st, err := a.Status(a.ctx(), control.StatusRequest{Appliance: "nas-c"})
		if err != nil || len(st.Send) != 1 || st.Send[0].Target != "nas-c" || len(st.Appliances) != 1 {
			t.Errorf("status: %+v, %v", st, err)
		}
		_, err = a.Status(a.ctx(), control.StatusRequest{Appliance: "nas-x"})
		wantCode(t, err, control.CodeApplianceNotFound)
	})
}

func TestStatus_LateTaskEscalatesToCritical(t *testing.T) {
	withPair(t, 120, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		b.halt()
		time.Sleep(4 * time.Minute)
		a.untilIdle(task)
		a.wantState(task, control.StateLate, "nas-b did not answer")
		a.wantLate(task, control.Degraded, "nas-b has been offline for ")
		if got := a.overview().Exit(); got != control.ExitDegraded {
			t.Errorf("exit code %d, want %d", got, control.ExitDegraded)
		}
		time.Sleep(3 * time.Minute)
		a.untilIdle(task)
		a.wantLate(task, control.Critical, "nas-b has been offline for ")
		if got := a.overview().Exit(); got != control.ExitCritical {
			t.Errorf("exit code %d, want %d", got, control.ExitCritical)
		}
		b.start()
		time.Sleep(5 * time.Minute)
	})
}

func TestReplica_LateWhenSourceIsOffline(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, _ string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.halt()
		time.Sleep(3 * time.Minute)
		if r := b.overview().Receive[0]; r.State != control.StateLate || r.Reason != "no recent run from nas-a" {
			t.Errorf("replica is %s: %q", r.State, r.Reason)
		}
		a.start()
	})
}

// The target stores nothing for unchanged runs, so after a crash only the source knows the lag.
func TestReplica_NotLateAfterTargetCrash(t *testing.T) {
	skipIfRace(t)
	withPair(t, 300, func(f *cluster, a, b *member, _ string) {
		time.Sleep(16 * time.Minute)
		var stored []state.Replica
		b.view(func(tx *state.Tx) (err error) {
			stored, err = tx.Replicas()
			return err
		})
		b.crash()
		b.update(func(tx *state.Tx) error { return tx.PutReplica(stored[0]) }) // undo the flush at shutdown
		b.start()
		for _, want := range []control.State{control.StateWaiting, control.StateOK} {
			if r := b.overview().Receive[0]; r.State != want && r.State != control.StateOK {
				f.t.Errorf("replica is %s: %q, want %s", r.State, r.Reason, want)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestStatus_WarnsWhenServiceIsOff(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, _ *member, _ string) {
		t := f.t
		time.Sleep(5 * time.Second)
		if _, err := a.Service(a.ctx(), control.SetService{On: false}); err != nil {
			t.Fatal(err)
		}
		a.wantWarning(control.Degraded, "the replication service is off on nas-a.")
	})
}

func TestFollowRun_ReportsUntilCompletion(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, _ *member, task string) {
		t := f.t
		var told []control.Run
		err := a.FollowRun(a.ctx(), control.FollowRun{Task: task, Run: 1}, func(p control.Run) error {
			told = append(told, p)
			return nil
		})
		if err != nil || len(told) < 4 {
			t.Fatalf("got %d updates, %v", len(told), err)
		}
		end := told[len(told)-1]
		if end.Result != control.ResultOK || end.EstimateBytes < 2<<20 || end.AppliedBytes < end.EstimateBytes {
			t.Errorf("at the end: %+v", end)
		}
		if !slices.IsSortedFunc(told, func(x, y control.Run) int { return int(x.AppliedBytes - y.AppliedBytes) }) {
			t.Errorf("progress went back: %+v", told)
		}
		err = a.FollowRun(a.ctx(), control.FollowRun{Task: task, Run: 7}, func(control.Run) error { return nil })
		wantCode(t, err, control.CodeRunNotFound)
	})
}

func TestStatus_ShowsActiveRunOnBothSides(t *testing.T) {
	halfSent(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		if p := a.shown(task).Progress; p == nil || p.Number != 1 || p.Kind != "full" || p.Result != control.ResultRunning {
			t.Errorf("progress on the source: %+v", p)
		}
		runs, err := b.ReceiveHistory(b.ctx(), control.HistoryRequest{Replica: "photos@nas-a"})
		if err != nil || len(runs) != 1 || runs[0].Result != control.ResultRunning || runs[0].AppliedBytes == 0 {
			t.Errorf("history on the target: %+v, %v", runs, err)
		}
		time.Sleep(time.Minute)
	})
}

func TestHistory_LinksFailureToLaterSuccess(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.fake.Inject(fault("Snapshot"))
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(3 * time.Minute)
		runs, err := a.TaskHistory(a.ctx(), control.HistoryRequest{Task: task, Failed: true})
		if err != nil || len(runs) != 1 || runs[0].Number != 2 || runs[0].MadeUpBy != 3 {
			t.Errorf("failed runs: %+v, %v", runs, err)
		}
	})
}

func TestHistory_UnknownReplicaListsAlternatives(t *testing.T) {
	withPair(t, 60, func(f *cluster, _, b *member, _ string) {
		time.Sleep(5 * time.Second)
		_, err := b.ReceiveHistory(b.ctx(), control.HistoryRequest{Replica: "fotos@nas-a"})
		wantCode(f.t, err, control.CodeReplicaNotFound)
		e, ok := errors.AsType[*control.Error](err)
		if !ok || !slices.Contains(e.Hints, "btrmesh receive list") || !strings.Contains(e.Msg, "photos@nas-a") {
			f.t.Errorf("error is %+v", e)
		}
	})
}

// A replica on a removed target may be current, but it cannot be restored.
func TestStatus_RemovedTargetDoesNotCountAsCopy(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, b *member, task string) {
		time.Sleep(10 * time.Second)
		a.remove(b)
		time.Sleep(time.Second)
		a.wantState(task, control.StateRefused, "")
		now, err := a.Status(a.ctx(), control.StatusRequest{})
		if err != nil || now.Verdict.Level != control.Critical {
			f.t.Errorf("verdict = %+v, %v; want critical", now.Verdict, err)
		}
	})
}
