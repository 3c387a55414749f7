package mesh

import (
	"testing"

	"btrmesh/mesh/control"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// The scheduler registers a run just before it reads the run's number.
func TestRunTask_WhileRunHasNoNumber(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, _ *member, task string) {
		record := state.Run{Side: state.Send, State: state.Planned}
		record.Task = task
		starting := runs.New(a.store, a.Log, record, func(error) {})
		if !a.runs.Add(starting) {
			f.t.Fatal("the first run has not ended")
		}
		defer a.runs.Remove(starting)

		if started, err := a.RunTask(a.ctx(), control.RunTask{Task: task}); err != nil || started.Run != 2 {
			f.t.Errorf("requested run %d, want 2: %v", started.Run, err)
		}
		if cancelled, err := a.CancelTask(a.ctx(), control.CancelTask{Task: task}); err != nil || cancelled.Run != 2 {
			f.t.Errorf("cancelled run %d, want 2: %v", cancelled.Run, err)
		}
	})
}
