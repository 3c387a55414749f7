package mesh

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// edit changes a task of m.
func (m *member) edit(req control.EditTask) control.TaskChange {
	m.t.Helper()
	change, err := m.EditTask(m.ctx(), req)
	if err != nil {
		m.t.Fatal(err)
	}
	return change
}

// The window closes at 00:01, during the first run, and opens two minutes later.
func TestWindow_PausesAndResumesRun(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"one": blob(1, 1<<20), "two": blob(2, 1<<20)})
		a.volume.slow(16 << 10)
		b.volume.kept.most.Store(1 << 20)
		task := a.addWith(control.AddTask{
			Share: "photos", To: b.name, Pool: "tank",
			TaskSettings: control.TaskSettings{EverySeconds: 60, Window: "00:03-00:01"},
		})
		time.Sleep(30 * time.Second)
		a.wantState(task, control.StateSending, "")
		time.Sleep(40 * time.Second)
		a.wantState(task, control.StatePaused, "until 00:03")
		if w := a.overview().Warnings; !onlyPending(w) {
			t.Errorf("warnings: %+v", w)
		}
		for _, m := range f.nodes {
			m.view(func(tx *state.Tx) error {
				runs, err := tx.Runs(state.RunFilter{})
				if len(runs) != 1 || runs[0].State != state.Paused {
					t.Errorf("runs of %s: %+v", m.name, runs)
				}
				return err
			})
		}
		started, err := a.RunTask(a.ctx(), control.RunTask{Task: task})
		if err != nil || started.Waiting != "paused until 00:03" ||
			started.Cure != "sudo btrmesh task edit photos-nas-b --window off" {
			t.Errorf("RunTask = %+v, %v", started, err)
		}
		time.Sleep(time.Minute)
		if got := len(a.sentRuns(task)); got != 1 {
			t.Errorf("%d runs outside of the window", got-1)
		}
		a.volume.slow(0)
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
		runs := a.sentRuns(task)
		first, second := runs[len(runs)-1], runs[len(runs)-2]
		if second.SnapshotUUID != first.SnapshotUUID || second.Started.Format("15:04:05") != "00:03:00" {
			t.Errorf("the second run began at %v with %s, not with %s", second.Started, second.Snapshot, first.Snapshot)
		}
	})
}

func TestWindow_InvalidValueBlocksRuns(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		a.update(func(tx *state.Tx) error {
			return tx.ChangeTask(task, func(t *state.Task) { t.Window = "weekends" })
		})
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		a.wantHistory(task, "1 full ok")
		if got := a.shown(task).Reason; got != `its window "weekends" cannot be read; set it with sudo btrmesh task edit photos-nas-b --window` {
			f.t.Errorf("reason is %s", got)
		}
		a.edit(control.EditTask{Task: task, Set: json.RawMessage(`{"window": ""}`)})
		time.Sleep(3 * time.Second)
		b.wantReplicaOf(a, "photos")
	})
}

func TestWindow_FollowsTimeZone(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"one": "1"})
		task := a.addWith(control.AddTask{
			Share: "photos", To: b.name, Pool: "tank",
			TaskSettings: control.TaskSettings{EverySeconds: 60, Window: "12:00-13:00"},
		})
		time.Sleep(time.Minute)
		a.wantState(task, control.StatePaused, "until 12:00")
		a.zone.Store(time.FixedZone("Auckland", 12*60*60)) // it is a few minutes past noon there
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestWindow_RemovalStartsRun(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"one": "1"})
		task := a.addWith(control.AddTask{
			Share: "photos", To: b.name, Pool: "tank",
			TaskSettings: control.TaskSettings{EverySeconds: 60, Window: "22:00-06:00"},
		})
		a.edit(control.EditTask{Task: task, Set: json.RawMessage(`{"window": "12:00-13:00"}`)})
		time.Sleep(3 * time.Second)
		a.wantState(task, control.StatePaused, "until 12:00")
		change := a.edit(control.EditTask{Task: task, Set: json.RawMessage(`{"window": ""}`)})
		if got := fmt.Sprint(change.Changes); got != "[{window 12:00-13:00 → any time}]" {
			f.t.Errorf("changes are %s", got)
		}
		time.Sleep(3 * time.Second)
		b.wantReplicaOf(a, "photos")
	})
}

// Two full runs occupy both slots for nas-b.
func TestSchedule_SmallRunBypassesFullRuns(t *testing.T) {
	skipIfRace(t)
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.volume.slow(16 << 10)
		for i := range 2 {
			share := fmt.Sprintf("share%d", i)
			a.newShare(share, map[string]string{"a": blob(byte(i), 4<<20)})
			a.add(share, b, 3600)
		}
		time.Sleep(time.Second)
		a.write("photos", map[string]string{"two": "changed"})
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "photos")
		if runs := a.sentRuns(task); len(runs) < 2 || runs[0].State != state.Done {
			t.Errorf("runs: %+v", runs)
		}
		a.volume.slow(0)
		time.Sleep(10 * time.Minute)
	})
}

// saturate starts a one-minute full run to target from each other node in turn.
func (f *cluster) saturate(target *member) {
	f.t.Helper()
	for i, m := range f.except(target) {
		code, _ := target.newInvite(control.CreateInvite{ReceiveInto: "tank"})
		if _, err := m.joinVia(code, target); err != nil {
			f.t.Fatal(err)
		}
		m.volume.slow(64 << 10)
		share := fmt.Sprintf("share%d", i)
		m.newShare(share, map[string]string{"a": blob(byte(i), 4<<20)})
		m.add(share, target, 3600)
		time.Sleep(time.Second)
	}
}

// Five sources each start a full run to a target that accepts four at a time.
func TestSchedule_RetriesBusyTarget(t *testing.T) {
	skipIfRace(t)
	withCluster(t, 6, func(f *cluster) {
		t := f.t
		target := f.nodes[5]
		f.saturate(target)
		last := f.nodes[4]
		time.Sleep(10 * time.Second)
		got := last.shown("share4-nas-f")
		want := "nas-f: pool tank receives 4 runs already, share0-nas-f, share1-nas-f, share2-nas-f, share3-nas-f (4 at a time)"
		if got.State != control.StateWaiting || got.Reason != want {
			t.Errorf("state is %s: %s, want waiting: %s", got.State, got.Reason, want)
		}
		if runs := last.sentRuns("share4-nas-f"); len(runs) != 0 {
			t.Errorf("runs: %+v", runs)
		}
		if got := len(last.snapshots()); got > 1 {
			t.Errorf("%d source snapshots", got)
		}
		if w := last.overview().Warnings; !onlyPending(w) {
			t.Errorf("warnings: %+v", w)
		}
		time.Sleep(3 * time.Minute)
		target.wantReplicaOf(last, "share4")
		last.wantHistory("share4-nas-f", "1 full ok")
	})
}

func TestSchedule_RetriesBusyTargetAfterRestart(t *testing.T) {
	skipIfRace(t)
	withCluster(t, 6, func(f *cluster) {
		target, last := f.nodes[5], f.nodes[4]
		f.saturate(target)
		time.Sleep(5 * time.Second)
		last.halt()
		last.start()
		time.Sleep(4 * time.Minute)
		target.wantReplicaOf(last, "share4")
		last.wantHistory("share4-nas-f", "1 full ok")
	})
}

// After a ten-minute outage the next retry may be ten minutes away, but the run must start within
// seconds of the target's return.
func TestSchedule_RunsSoonAfterOutage(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.write("photos", map[string]string{"two": "changed"})
		f.cut(a, b)
		time.Sleep(10 * time.Second)
		if _, err := a.RunTask(a.ctx(), control.RunTask{Task: task}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute)
		f.dropPackets(nil)
		healed := time.Now()
		time.Sleep(45 * time.Second)
		b.wantReplicaOf(a, "photos")
		if got := a.sentRuns(task)[0]; got.State != state.Done || got.Started.Sub(healed) > 40*time.Second {
			t.Errorf("%s after %v", got.State, got.Started.Sub(healed))
		}
	})
}

func TestAppliance_LanesAndLimitPersist(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, b *member, _ string) {
		t := f.t
		time.Sleep(3 * time.Second)
		if _, err := a.SetLanes(a.ctx(), control.SetLanes{Appliance: b.name, Lanes: "quic"}); err != nil {
			t.Fatal(err)
		}
		change, err := a.SetLimit(a.ctx(), control.SetLimit{Appliance: b.name, LimitBytesPerSecond: 1 << 20})
		if err != nil || change.Lanes != "quic" || *change.LimitBytesPerSecond != 1<<20 {
			t.Errorf("%+v, %v", change, err)
		}
		a.halt()
		a.start()
		shown, err := a.ShowAppliance(a.ctx(), control.ApplianceRequest{Appliance: b.name})
		if err != nil || shown.Lanes != "quic" || shown.LimitBytesPerSecond == nil || *shown.LimitBytesPerSecond != 1<<20 {
			t.Errorf("%+v, %v", shown, err)
		}
		_, err = a.SetLanes(a.ctx(), control.SetLanes{Appliance: b.name, Lanes: "pigeon"})
		wantCode(t, err, control.CodeBadLanes)
		_, err = a.SetLimit(a.ctx(), control.SetLimit{Appliance: b.name, LimitBytesPerSecond: 5})
		wantCode(t, err, control.CodeBadRate)
		_, err = a.SetLimit(a.ctx(), control.SetLimit{Appliance: a.name})
		wantCode(t, err, control.CodeSelfTarget)
	})
}

func TestEditTask_ReportsChangesAndErrors(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, _ *member, task string) {
		t := f.t
		time.Sleep(3 * time.Second)
		change := a.edit(control.EditTask{
			Task: task,
			Set:  json.RawMessage(`{"every_seconds": 600, "keep_source": 3, "keep_target": "7", "limit_bytes_per_second": 5242880}`),
		})
		want := "[{frequency 1h → 10m} {keep here 2 → 3} {keep there last=24,hourly=24,daily=14,weekly=8,monthly=6 → last=7} {limit off → 5.0 MiB/s}]"
		if got := fmt.Sprint(change.Changes); got != want {
			t.Errorf("changes are %s", got)
		}
		if again := a.edit(control.EditTask{Task: task, Set: json.RawMessage(`{"every_seconds": 600}`)}); !again.Unchanged {
			t.Errorf("the same again: %+v", again)
		}
		dry := a.edit(control.EditTask{
			Task: task, Set: json.RawMessage(`{"every_seconds": 60}`), Dry: control.Dry{DryRun: true},
		})
		if dry.Plan == nil || dry.Plan.Would != "edit task photos-nas-b" || a.shown(task).EverySeconds != 600 {
			t.Errorf("dry run: %+v", dry)
		}
		for code, req := range map[string]control.EditTask{
			control.CodeFrequencyTooSmall: {Set: json.RawMessage(`{"every_seconds": 30}`)},
			control.CodeBadWindow:         {Set: json.RawMessage(`{"window": "22:00-22:00"}`)},
			control.CodeBadRate:           {Set: json.RawMessage(`{"limit_bytes_per_second": -1}`)},
			control.CodeUsage:             {},
		} {
			req.Task = task
			_, err := a.EditTask(a.ctx(), req)
			wantCode(t, err, code)
		}
		if got := a.shown(task); got.EverySeconds != 600 ||
			!strings.Contains(fmt.Sprint(got.LimitBytesPerSecond), "5242880") {
			t.Errorf("task after rejected edits: %+v", got)
		}
	})
}

func TestWindow_AppliesOutsideLimit(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		t := f.t
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"one": blob(1, 1<<20), "two": blob(2, 1<<20)})
		task := a.addWith(control.AddTask{Share: "photos", To: b.name, Pool: "tank", TaskSettings: control.TaskSettings{
			EverySeconds:        3600,
			LimitBytesPerSecond: 20 << 10, Window: "23:00-00:01", OutsideBytesPerSecond: 10 << 10,
		}})
		limit := func(want int64) {
			t.Helper()
			p := a.shown(task).Progress
			if p == nil || p.LimitBytesPerSecond == nil || *p.LimitBytesPerSecond != want {
				t.Fatalf("progress is %+v, want a limit of %d", p, want)
			}
		}
		time.Sleep(30 * time.Second)
		limit(20 << 10)
		time.Sleep(20 * time.Second)
		before := a.shown(task).Progress
		if !before.AtLimit || before.AppliedBytes > 1200<<10 {
			t.Errorf("after 50 s: %+v", before)
		}
		time.Sleep(15 * time.Second)
		limit(10 << 10)
		a.edit(control.EditTask{Task: task, Set: json.RawMessage(`{"limit_bytes_per_second": 5120}`)})
		time.Sleep(time.Second)
		limit(5 << 10)
		if _, err := a.SetLimit(a.ctx(), control.SetLimit{Appliance: b.name, LimitBytesPerSecond: 2 << 10}); err != nil {
			t.Fatal(err)
		}
		limit(2 << 10)
		if _, err := a.SetLimit(a.ctx(), control.SetLimit{Appliance: b.name}); err != nil {
			t.Fatal(err)
		}
		a.edit(control.EditTask{
			Task: task, Set: json.RawMessage(`{"limit_bytes_per_second": 0, "window": "", "outside_bytes_per_second": 0}`),
		})
		time.Sleep(20 * time.Second)
		b.wantReplicaOf(a, "photos")
		if runs := a.sentRuns(task); len(runs) != 1 {
			t.Errorf("%d runs, want one", len(runs))
		}
	})
}

// pauseCommittingRun pauses a committing run, as happens when the window closes just as the stream ends.
func (m *member) pauseCommittingRun(task string) {
	m.t.Helper()
	live, ok := m.runs.Get(runs.Key{Side: state.Send, Task: task})
	if !ok || live.Record().State != state.Committing {
		m.t.Fatalf("%s is not committing", task)
	}
	live.Cancel(&runs.PausedError{Until: "until 22:00"})
}

func TestWindow_TargetDecidesOutcomeOfLatePause(t *testing.T) {
	for name, c := range map[string]struct {
		slow func(a, b *member)
		want []string
	}{
		"half applied": {func(_, b *member) { b.volume.slow(256 << 10) }, []string{"1 full paused", "2 full ok"}},
		// Only the source records the unchanged run.
		"being committed": {
			func(_, b *member) { b.volume.slowCommits(10 * time.Second) }, []string{"1 full ok", "2 unchanged"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 2, func(f *cluster) {
				a, b := f.nodes[0], f.nodes[1]
				pairNodes(a, b)
				a.newBigShare("photos")
				c.slow(a, b)
				task := a.add("photos", b, 60)
				time.Sleep(5 * time.Second)
				a.pauseCommittingRun(task)
				time.Sleep(10 * time.Second)
				b.volume.slow(0)
				b.volume.slowCommits(0)
				a.trigger(task, false)
				a.wantHistory(task, c.want...)
				b.wantReceived("photos@nas-a", slices.DeleteFunc(c.want, func(run string) bool {
					return run == "2 unchanged"
				})...)
				b.wantReplicaOf(a, "photos")
				if got := len(a.snapshots()); got != 1 {
					f.t.Errorf("%d source snapshots, want the one that was begun", got)
				}
			})
		})
	}
}
