package lifecycle

import (
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Inherit makes t continue a history that has been kept by the rules found, which are empty if unknown. Unless the
// owner has chosen new rules for t, it then keeps at least as much.
func Inherit(t *state.Task, found string) {
	switch {
	case found == "":
	case t.KeepTarget == t.SettledKeep || t.KeepTarget == found:
		Propose(t, KeepBoth(t.KeepTarget, found))
	default:
		t.SettledKeep = "" // going back to those rules would be another choice
	}
}

// Propose gives t rules that the owner has not chosen for its replica, so that Inherit may extend them.
func Propose(t *state.Task, keep string) {
	if keep != t.KeepTarget && t.Follows.Has(task.KeyKeepTarget) {
		t.Follows &^= task.KeyKeepTarget
		t.Inherited |= task.KeyKeepTarget
	}
	t.KeepTarget = keep
	t.SettledKeep = keep
}

// KeepBoth returns retention rules that keep the snapshots of both own and other. Rules that cannot be read add nothing.
func KeepBoth(own, other string) string {
	first, _ := plan.ParseKeep(own)
	second, _ := plan.ParseKeep(other)
	if both := first.Union(second); both != first {
		return both.String()
	}
	return own
}

// KeepBothOnSource returns own with a retention on the source that also keeps the snapshots of that in other.
func KeepBothOnSource(own, other task.Settings) task.Settings {
	if own.KeepSourcePolicy != "" || other.KeepSourcePolicy != "" {
		own.KeepSourcePolicy = KeepBoth(own.SourceRetention(), other.SourceRetention())
	}
	own.KeepSource = max(own.KeepSource, other.KeepSource)
	return own
}

// KeepsAll reports whether the retention rules keep the snapshots of other. Rules that cannot be read keep nothing.
func KeepsAll(rules, other string) bool { return KeepBoth(rules, other) == rules }
