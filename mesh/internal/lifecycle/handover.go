package lifecycle

import (
	"btrmesh/state"
	"btrmesh/state/task"
)

// InSameHandover reports whether two different tasks are parts of one handover.
func InSameHandover(a, b state.Task) bool {
	return a.Name != b.Name && !a.Handover.IsZero() && a.Handover == b.Handover
}

// PendingHandover returns a task that keeps the handover of t from being complete, which may be t itself.
func PendingHandover(t state.Task, all []state.Task) (state.Task, bool) {
	if PhaseOf(t) == task.HandingOver {
		return t, true
	}
	for _, other := range all {
		if InSameHandover(t, other) && PhaseOf(other) == task.HandingOver {
			return other, true
		}
	}
	return state.Task{}, false
}
