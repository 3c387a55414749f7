package inventory

import (
	"maps"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
	"btrmesh/state/task"
)

func TestFirstCopies_FollowsProgress(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	newState := func(name string, step plan.Step) taskState {
		entry := Task{Name: name, Phase: task.Active, Target: certs.ID{1}, Settings: task.Settings{EverySeconds: 300}}
		return taskState{Task: entry, created: now, step: step}
	}
	tasks := []taskState{
		newState("running", plan.Step{}),
		newState("queued", plan.Step{Queued: true}),
		newState("blocked", plan.Step{}),
		newState("paused", plan.Step{Kind: plan.Pause, Until: now.Add(24 * time.Hour)}),
		newState("failing", plan.Step{Until: now.Add(24 * time.Hour)}),
		newState("established", plan.Step{Queued: true}),
		newState("local", plan.Step{}),
	}
	tasks[4].Failing = true
	tasks[5].created = now.Add(-time.Hour)
	tasks[5].CommittedAt = now
	tasks[6].Target = certs.ID{}

	var f firstCopies
	run := state.Run{Side: state.Send, Task: "running", Number: 1}
	check := func(minutes int, bytesPerMinute int64, want map[string]FirstCopy) {
		t.Helper()
		var got map[string]FirstCopy
		for range minutes {
			now = now.Add(time.Minute)
			run.DataBytes += bytesPerMinute
			for i := range tasks {
				tasks[i].lag = now.Sub(tasks[i].AsOf)
			}
			got = f.observe(tasks, []state.Run{run}, now)
		}
		if !maps.Equal(got, want) {
			t.Errorf("at %s: got %v, want %v", now.Format(time.TimeOnly), got, want)
		}
	}
	moving := map[string]FirstCopy{"running": Advancing, "queued": Advancing, "blocked": Stalled, "paused": Advancing, "failing": Stalled}
	check(60, 1, moving)
	check(9, 0, moving)
	check(4, 0, map[string]FirstCopy{"running": Stalled, "queued": Stalled, "blocked": Stalled, "paused": Advancing, "failing": Stalled})
	tasks[0].Failing = true // it resumes after a failure
	check(1, 1, moving)

	// A task that never catches up is excused only for a few runs.
	tasks = tasks[:1]
	for range maxCatchUps {
		tasks[0].CommittedAt = now
		check(30, 1, map[string]FirstCopy{"running": Advancing})
	}
	tasks[0].CommittedAt = now
	check(1, 1, nil)
}
