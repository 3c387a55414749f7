package replicate

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// The window closes at 00:01, during the first run, and opens two minutes later.
//
//test:race
func TestWindow_PausesAndResumesRun(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": meshtest.Blob(1, 1<<20), "two": meshtest.Blob(2, 1<<20)})
		a.Volume.Slow(16 << 10)
		b.Volume.Kept.Most.Store(1 << 20)
		task := a.AddWith(control.AddTask{
			Share: "photos", To: b.Name, Pool: "tank",
			EverySeconds: 60, Window: "00:03-00:01",
		})
		time.Sleep(30 * time.Second)
		a.WantState(task, control.StateSending, "")
		time.Sleep(40 * time.Second)
		a.WantState(task, control.StatePaused, "until 00:03")
		if w := a.Overview().Warnings; !onlyPending(w) {
			t.Errorf("warnings: %+v", w)
		}
		for _, m := range f.Nodes {
			m.View(func(tx *state.Tx) error {
				runs, err := tx.Runs(state.RunFilter{})
				if len(runs) != 1 || runs[0].State != state.Paused {
					t.Errorf("runs of %s: %+v", m.Name, runs)
				}
				return err
			})
		}
		started, err := a.RunTask(a.Ctx(), control.RunTask{Task: task})
		if err != nil || started.Waiting != "paused until 00:03" ||
			started.Cure.String() != "sudo btrmesh task edit photos-nas-b --window off" {
			t.Errorf("RunTask = %+v, %v", started, err)
		}
		time.Sleep(time.Minute)
		if got := len(a.SentRuns(task)); got != 1 {
			t.Errorf("%d runs outside of the window", got-1)
		}
		a.Volume.Slow(0)
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
		runs := a.SentRuns(task)
		first, second := runs[len(runs)-1], runs[len(runs)-2]
		if second.SnapshotUUID != first.SnapshotUUID || second.Started.Format("15:04:05") != "00:03:00" {
			t.Errorf("the second run began at %v with %s, not with %s", second.Started, second.Snapshot, first.Snapshot)
		}
	})
}

func TestWindow_InvalidValueBlocksRuns(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		a.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(task, func(t *state.Task) { t.Window = "weekends" })
		})
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		a.WantHistory(task, "1 full ok")
		want := `its window "weekends" cannot be read [sudo btrmesh task edit photos-nas-b --window WINDOW]`
		if shown := a.Shown(task); fmt.Sprint(shown.Reason, " ", shown.Hints.Strings()) != want {
			f.T.Errorf("the reason is %s, with the hints %q", shown.Reason, shown.Hints)
		}
		a.Edit(control.EditTask{Task: task, Set: json.RawMessage(`{"window": ""}`)})
		time.Sleep(3 * time.Second)
		b.WantReplicaOf(a, "photos")
	})
}

func TestWindow_FollowsTimeZone(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "1"})
		task := a.AddWith(control.AddTask{
			Share: "photos", To: b.Name, Pool: "tank",
			EverySeconds: 60, Window: "12:00-13:00",
		})
		time.Sleep(time.Minute)
		a.WantState(task, control.StatePaused, "until 12:00")
		a.Zone.Store(time.FixedZone("Auckland", 12*60*60)) // it is a few minutes past noon there
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestWindow_RemovalStartsRun(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "1"})
		task := a.AddWith(control.AddTask{
			Share: "photos", To: b.Name, Pool: "tank",
			EverySeconds: 60, Window: "22:00-06:00",
		})
		a.Edit(control.EditTask{Task: task, Set: json.RawMessage(`{"window": "12:00-13:00"}`)})
		time.Sleep(3 * time.Second)
		a.WantState(task, control.StatePaused, "until 12:00")
		change := a.Edit(control.EditTask{Task: task, Set: json.RawMessage(`{"window": ""}`)})
		if got := change.Changes; !slices.Equal(got, []control.Fact{{Name: "window", Text: "12:00-13:00 → any time"}}) {
			f.T.Errorf("changes are %v", got)
		}
		time.Sleep(3 * time.Second)
		b.WantReplicaOf(a, "photos")
	})
}

// Two full runs occupy both slots for nas-b.
//
//test:full
func TestSchedule_SmallRunBypassesFullRuns(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Volume.Slow(16 << 10)
		for i := range 2 {
			share := fmt.Sprintf("share%d", i)
			a.NewShare(share, map[string]string{"a": meshtest.Blob(byte(i), 4<<20)})
			a.Add(share, b, 3600)
		}
		time.Sleep(time.Second)
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos")
		if runs := a.SentRuns(task); len(runs) < 2 || runs[0].State != state.Done {
			t.Errorf("runs: %+v", runs)
		}
		a.Volume.Slow(0)
		time.Sleep(10 * time.Minute)
	})
}

// saturate starts a one-minute full run to target from each other node in turn.
func saturate(f *meshtest.Cluster, target *meshtest.Member) {
	f.T.Helper()
	for i, m := range f.Except(target) {
		code, _ := target.NewInvite(control.CreateInvite{ReceiveInto: "tank"})
		if _, err := m.JoinVia(code, target); err != nil {
			f.T.Fatal(err)
		}
		m.Volume.Slow(64 << 10)
		share := fmt.Sprintf("share%d", i)
		m.NewShare(share, map[string]string{"a": meshtest.Blob(byte(i), 4<<20)})
		m.Add(share, target, 3600)
		time.Sleep(time.Second)
	}
}

// Five sources each start a full run to a target that accepts four at a time.
//
//test:full
func TestSchedule_RetriesBusyTarget(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithCluster(t, 6, func(f *meshtest.Cluster) {
		t := f.T
		target := f.Nodes[5]
		saturate(f, target)
		last := f.Nodes[4]
		time.Sleep(10 * time.Second)
		got := last.Shown("share4-nas-f")
		want := "nas-f: pool tank receives 4 runs already, share0-nas-f, share1-nas-f, share2-nas-f, share3-nas-f (4 at a time)"
		if got.State != control.StateWaiting || got.Reason.String() != want {
			t.Errorf("state is %s: %s, want waiting: %s", got.State, got.Reason, want)
		}
		if runs := last.SentRuns("share4-nas-f"); len(runs) != 0 {
			t.Errorf("runs: %+v", runs)
		}
		if got := len(last.SnapshotsOf()); got > 1 {
			t.Errorf("%d source snapshots", got)
		}
		if w := last.Overview().Warnings; !onlyPending(w) {
			t.Errorf("warnings: %+v", w)
		}
		time.Sleep(3 * time.Minute)
		target.WantReplicaOf(last, "share4")
		last.WantHistory("share4-nas-f", "1 full ok")
	})
}

//test:full
func TestSchedule_RetriesBusyTargetAfterRestart(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithCluster(t, 6, func(f *meshtest.Cluster) {
		target, last := f.Nodes[5], f.Nodes[4]
		saturate(f, target)
		time.Sleep(5 * time.Second)
		last.Halt()
		last.Start()
		time.Sleep(4 * time.Minute)
		target.WantReplicaOf(last, "share4")
		last.WantHistory("share4-nas-f", "1 full ok")
	})
}

// After a ten-minute outage the next retry may be ten minutes away, but the run must start within
// seconds of the target's return.
func TestSchedule_RunsSoonAfterOutage(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Write("photos", map[string]string{"two": "changed"})
		f.Cut(a, b)
		time.Sleep(10 * time.Second)
		if _, err := a.RunTask(a.Ctx(), control.RunTask{Task: task}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute)
		f.DropPackets(nil)
		healed := time.Now()
		time.Sleep(45 * time.Second)
		b.WantReplicaOf(a, "photos")
		if got := a.SentRuns(task)[0]; got.State != state.Done || got.Started.Sub(healed) > 40*time.Second {
			t.Errorf("%s after %v", got.State, got.Started.Sub(healed))
		}
	})
}

func TestAppliance_LanesAndLimitPersist(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		t := f.T
		time.Sleep(3 * time.Second)
		if _, err := a.SetLanes(a.Ctx(), control.SetLanes{Appliance: b.Name, Lanes: "quic"}); err != nil {
			t.Fatal(err)
		}
		change, err := a.SetLimit(a.Ctx(), control.SetLimit{Appliance: b.Name, LimitBytesPerSecond: 1 << 20})
		if err != nil || change.Lanes != "quic" || *change.LimitBytesPerSecond != 1<<20 {
			t.Errorf("%+v, %v", change, err)
		}
		a.Halt()
		a.Start()
		shown, err := a.ShowAppliance(a.Ctx(), control.ApplianceRequest{Appliance: b.Name})
		if err != nil || shown.Lanes != "quic" || shown.LimitBytesPerSecond == nil || *shown.LimitBytesPerSecond != 1<<20 {
			t.Errorf("%+v, %v", shown, err)
		}
		_, err = a.SetLanes(a.Ctx(), control.SetLanes{Appliance: b.Name, Lanes: "pigeon"})
		meshtest.WantCode(t, err, problem.CodeBadLanes)
		_, err = a.SetLimit(a.Ctx(), control.SetLimit{Appliance: b.Name, LimitBytesPerSecond: 5})
		meshtest.WantCode(t, err, problem.CodeBadRate)
		_, err = a.SetLimit(a.Ctx(), control.SetLimit{Appliance: a.Name})
		meshtest.WantCode(t, err, problem.CodeSelfTarget)
	})
}

func TestEditTask_ReportsChangesAndErrors(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		t := f.T
		time.Sleep(3 * time.Second)
		change := a.Edit(control.EditTask{
			Task: task,
			Set:  json.RawMessage(`{"every_seconds": 600, "keep_source": 3, "keep_target": "7", "limit_bytes_per_second": 5242880}`),
		})
		want := []control.Fact{
			{Name: "frequency", Text: "1h → 10m"},
			{Name: "keep here", Text: "2 → 3"},
			{Name: "keep there", Text: "last=24,hourly=24,daily=14,weekly=8,monthly=6 → last=7"},
			{Name: "limit", Text: "off → 5.0 MiB/s"},
		}
		if !slices.Equal(change.Changes, want) {
			t.Errorf("changes are %v", change.Changes)
		}
		if again := a.Edit(control.EditTask{Task: task, Set: json.RawMessage(`{"every_seconds": 600}`)}); !again.Unchanged {
			t.Errorf("the same again: %+v", again)
		}
		dry := a.Edit(control.EditTask{
			Task: task, Set: json.RawMessage(`{"every_seconds": 60}`), DryRun: true,
		})
		if dry.Plan == nil || dry.Plan.Would.String() != "edit task photos-nas-b" || a.Shown(task).EverySeconds != 600 {
			t.Errorf("dry run: %+v", dry)
		}
		for code, req := range map[string]control.EditTask{
			problem.CodeFrequencyTooSmall: {Set: json.RawMessage(`{"every_seconds": 30}`)},
			problem.CodeBadWindow:         {Set: json.RawMessage(`{"window": "22:00-22:00"}`)},
			problem.CodeBadRate:           {Set: json.RawMessage(`{"limit_bytes_per_second": -1}`)},
			problem.CodeUsage:             {},
		} {
			req.Task = task
			_, err := a.EditTask(a.Ctx(), req)
			meshtest.WantCode(t, err, code)
		}
		if got := a.Shown(task); got.EverySeconds != 600 ||
			!strings.Contains(fmt.Sprint(got.LimitBytesPerSecond), "5242880") {
			t.Errorf("task after rejected edits: %+v", got)
		}
	})
}

func TestWindow_AppliesOutsideLimit(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t := f.T
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": meshtest.Blob(1, 1<<20), "two": meshtest.Blob(2, 1<<20)})
		task := a.AddWith(control.AddTask{
			Share: "photos", To: b.Name, Pool: "tank",
			EverySeconds:        3600,
			LimitBytesPerSecond: 20 << 10, Window: "23:00-00:01", OutsideBytesPerSecond: 10 << 10,
		})
		limit := func(want int64) {
			t.Helper()
			p := a.Shown(task).Progress
			if p == nil || p.LimitBytesPerSecond == nil || *p.LimitBytesPerSecond != want {
				t.Fatalf("progress is %+v, want a limit of %d", p, want)
			}
		}
		time.Sleep(30 * time.Second)
		limit(20 << 10)
		time.Sleep(20 * time.Second)
		before := a.Shown(task).Progress
		if !before.AtLimit || before.AppliedBytes > 1200<<10 {
			t.Errorf("after 50 s: %+v", before)
		}
		time.Sleep(15 * time.Second)
		limit(10 << 10)
		a.Edit(control.EditTask{Task: task, Set: json.RawMessage(`{"limit_bytes_per_second": 5120}`)})
		time.Sleep(time.Second)
		limit(5 << 10)
		if _, err := a.SetLimit(a.Ctx(), control.SetLimit{Appliance: b.Name, LimitBytesPerSecond: 2 << 10}); err != nil {
			t.Fatal(err)
		}
		limit(2 << 10)
		if _, err := a.SetLimit(a.Ctx(), control.SetLimit{Appliance: b.Name}); err != nil {
			t.Fatal(err)
		}
		a.Edit(control.EditTask{
			Task: task, Set: json.RawMessage(`{"limit_bytes_per_second": 0, "window": "", "outside_bytes_per_second": 0}`),
		})
		time.Sleep(20 * time.Second)
		b.WantReplicaOf(a, "photos")
		if runs := a.SentRuns(task); len(runs) != 1 {
			t.Errorf("%d runs, want one", len(runs))
		}
	})
}

// pauseCommittingRun pauses a committing run, as happens when the window closes just as the stream ends.
func pauseCommittingRun(m *meshtest.Member, task string) {
	m.T.Helper()
	live, ok := m.Engine.Runs.Get(runs.Key{Side: state.Send, Task: task})
	if !ok || live.Record().State != state.Committing {
		m.T.Fatalf("%s is not committing", task)
	}
	live.Cancel(&runs.PausedError{Until: "until 22:00"})
}

//test:full
func TestWindow_TargetDecidesOutcomeOfLatePause(t *testing.T) {
	for name, c := range map[string]struct {
		slow func(a, b *meshtest.Member)
		want []string
	}{
		"half applied": {func(_, b *meshtest.Member) { b.Volume.Slow(256 << 10) }, []string{"1 full paused", "2 full ok"}},
		// Only the source records the unchanged run.
		"being committed": {
			func(_, b *meshtest.Member) { b.Volume.SlowCommits(10 * time.Second) }, []string{"1 full ok", "2 unchanged"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				a.NewBigShare("photos")
				c.slow(a, b)
				task := a.Add("photos", b, 60)
				time.Sleep(5 * time.Second)
				pauseCommittingRun(a, task)
				time.Sleep(10 * time.Second)
				b.Volume.Slow(0)
				b.Volume.SlowCommits(0)
				a.Trigger(task, false)
				a.WantHistory(task, c.want...)
				b.WantReceived("photos@nas-a", slices.DeleteFunc(c.want, func(run string) bool {
					return run == "2 unchanged"
				})...)
				b.WantReplicaOf(a, "photos")
				if got := len(a.SnapshotsOf()); got != 1 {
					f.T.Errorf("%d source snapshots, want the one that was begun", got)
				}
			})
		})
	}
}

// onlyPending reports whether all warnings are about shares that wait for their first copy.
func onlyPending(warnings []control.Condition) bool {
	return !slices.ContainsFunc(warnings, func(c control.Condition) bool { return c.Code != "share.pending" })
}
