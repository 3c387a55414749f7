package monitor

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

func TestStatus_HealthyPair(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(30 * time.Second)
		here, there := a.Overview(), b.Overview()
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
		shown := a.Shown(task)
		if shown.KeepSource != 2 || shown.KeepTarget != "last=24,hourly=24,daily=14,weekly=8,monthly=6" ||
			shown.Replica != "photos@nas-a" || shown.Base != a.SnapshotsOf()[0].Name {
			t.Errorf("task: %+v", shown)
		}
	})
}

func TestStatus_FiltersByAppliance(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		t := f.T
		a.NewShare("photos", map[string]string{"one": "1"})
		a.Add("photos", b, 60)
		a.Add("photos", c, 60)
		time.Sleep(10 * time.Second)
		st, err := a.Status(a.Ctx(), control.StatusRequest{Appliance: "nas-c"})
		if err != nil || len(st.Send) != 1 || st.Send[0].Target != "nas-c" || len(st.Appliances) != 1 {
			t.Errorf("status: %+v, %v", st, err)
		}
		_, err = a.Status(a.Ctx(), control.StatusRequest{Appliance: "nas-x"})
		meshtest.WantCode(t, err, problem.CodeApplianceNotFound)
	})
}

func TestStatus_LateTaskEscalatesToCritical(t *testing.T) {
	meshtest.WithPair(t, 120, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		b.Halt()
		time.Sleep(4 * time.Minute)
		a.UntilIdle(task)
		a.WantState(task, control.StateLate, "nas-b did not answer")
		a.WantLate(task, control.Degraded, "nas-b has been offline for ")
		if got := a.Overview().Exit(); got != problem.ExitDegraded {
			t.Errorf("exit code %d, want %d", got, problem.ExitDegraded)
		}
		time.Sleep(3 * time.Minute)
		a.UntilIdle(task)
		a.WantLate(task, control.Critical, "nas-b has been offline for ")
		if got := a.Overview().Exit(); got != problem.ExitCritical {
			t.Errorf("exit code %d, want %d", got, problem.ExitCritical)
		}
		b.Start()
		f.Advance(5 * time.Minute)
	})
}

func TestReplica_LateWhenSourceIsOffline(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Halt()
		time.Sleep(3 * time.Minute)
		if r := b.Overview().Receive[0]; r.State != control.StateLate || r.Reason.String() != "nas-a is offline" {
			t.Errorf("replica is %s: %q", r.State, r.Reason)
		}
		a.Start()
	})
}

// The target stores nothing for unchanged runs, so after a crash only the source knows the lag.
func TestReplica_NotLateAfterTargetCrash(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		f.Advance(16 * time.Minute)
		var stored []state.Replica
		b.View(func(tx *state.Tx) (err error) {
			stored, err = tx.Replicas()
			return err
		})
		b.Crash()
		b.Update(func(tx *state.Tx) error { return tx.PutReplica(stored[0]) }) // undo the flush at shutdown
		b.Start()
		for _, want := range []control.State{control.StateWaiting, control.StateOK} {
			if r := b.Overview().Receive[0]; r.State != want && r.State != control.StateOK {
				f.T.Errorf("replica is %s: %q, want %s", r.State, r.Reason, want)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestStatus_WarnsWhenServiceIsOff(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if _, err := a.Service(a.Ctx(), control.SetService{On: false}); err != nil {
			t.Fatal(err)
		}
		a.WantWarning(control.Degraded, "the replication service is off on nas-a.")
	})
}

func TestFollowRun_ReportsUntilCompletion(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		t := f.T
		var told []control.Run
		err := a.FollowRun(a.Ctx(), control.FollowRun{Task: task, Run: 1}, func(p control.Run) error {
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
		err = a.FollowRun(a.Ctx(), control.FollowRun{Task: task, Run: 7}, func(control.Run) error { return nil })
		meshtest.WantCode(t, err, problem.CodeRunNotFound)
	})
}

func TestStatus_ShowsActiveRunOnBothSides(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		if p := a.Shown(task).Progress; p == nil || p.Number != 1 || p.Kind != "full" || p.Result != control.ResultRunning {
			t.Errorf("progress on the source: %+v", p)
		}
		runs, err := b.ReceiveHistory(b.Ctx(), control.HistoryRequest{Replica: "photos@nas-a"})
		if err != nil || len(runs) != 1 || runs[0].Result != control.ResultRunning || runs[0].AppliedBytes == 0 {
			t.Errorf("history on the target: %+v, %v", runs, err)
		}
		time.Sleep(time.Minute)
	})
}

func TestHistory_LinksFailureToLaterSuccess(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Fake.Inject(meshtest.Fault("Snapshot"))
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(3 * time.Minute)
		runs, err := a.TaskHistory(a.Ctx(), control.HistoryRequest{Task: task, Failed: true})
		if err != nil || len(runs) != 1 || runs[0].Number != 2 || runs[0].MadeUpBy != 3 {
			t.Errorf("failed runs: %+v, %v", runs, err)
		}
	})
}

func TestHistory_UnknownReplicaListsAlternatives(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, _, b *meshtest.Member, _ string) {
		time.Sleep(5 * time.Second)
		_, err := b.ReceiveHistory(b.Ctx(), control.HistoryRequest{Replica: "fotos@nas-a"})
		meshtest.WantCode(f.T, err, problem.CodeReplicaNotFound)
		e, ok := errors.AsType[*problem.Error](err)
		if !ok || !slices.Contains(e.Hints.Strings(), "btrmesh receive list") || !strings.Contains(e.Msg.String(), "photos@nas-a") {
			f.T.Errorf("error is %+v", e)
		}
	})
}

// A replica on a removed target may be current, but it cannot be restored.
func TestStatus_RemovedTargetDoesNotCountAsCopy(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(10 * time.Second)
		a.RemoveFromMesh(b)
		time.Sleep(time.Second)
		a.WantState(task, control.StateRefused, "")
		now, err := a.Status(a.Ctx(), control.StatusRequest{})
		if err != nil || now.Verdict.Level != control.Critical {
			f.T.Errorf("verdict = %+v, %v; want critical", now.Verdict, err)
		}
	})
}

//test:full
func TestStatus_WarnsOfPeerThatLostState(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		b.LoseState()
		f.Eventually(3*time.Minute, "nas-a warns", func() bool {
			return slices.ContainsFunc(a.Overview().Warnings, func(w control.Condition) bool {
				return w.Level == control.Critical &&
					w.Text.String() == "nas-b does not know nas-a as a member: it may have lost its state."
			})
		})
		f.WantSeen(0, control.Online, []*meshtest.Member{a}, []*meshtest.Member{f.Nodes[2]})
	})
}

func TestStatus_UnpluggedDiskIsOffline(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.Halt()
		a.USB = a.Cluster.NewDisk("usb")
		a.AutoPools = true
		a.Start()
		meshtest.SmallShare(a)
		name := a.AddWith(control.AddTask{Share: "photos", To: a.Name, Pool: "usb", EverySeconds: 86400})
		time.Sleep(time.Minute)
		meshtest.WantProtection("safe", a)

		a.USB.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		meshtest.WantProtection("offline", a)
		a.Restart()
		time.Sleep(time.Minute)
		meshtest.WantProtection("offline", a)
		a.WantCondition("replica.missing", false)

		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: name})
		a.Check(err)
		time.Sleep(2 * time.Minute)
		meshtest.WantProtection("", a)
	})
}
