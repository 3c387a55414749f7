package effective

import (
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state/task"
)

// Follow returns the settings after an edit of the policy, and the edited settings that keep another value than the policy's.
//
// An edited setting replaces the task's value, unless that would cost history which the owner has given this copy. An edit that
// only lengthens the policy's history shortens none at all.
func (e Settings) Follow(edited task.Settings) (next Settings, kept []setting.Setting) {
	return e.follow(edited, setting.Changed(e.Policy, edited))
}

// Take is like Follow for the settings that a patch names, even if the policy has those values already.
func (e Settings) Take(wanted task.Settings, patch task.Patch) (next Settings, kept []setting.Setting) {
	return e.follow(wanted, seq.Filter(setting.All, func(s setting.Setting) bool { return s.IsIn(patch) }))
}

func (e Settings) follow(edited task.Settings, settings []setting.Setting) (next Settings, kept []setting.Setting) {
	next = e
	next.Policy = edited
	for _, s := range settings {
		switch {
		case s.Kind == setting.Retention && e.keepsRetention(s, edited):
			next.Settings = extended(s, next.Settings, edited)
			next.setOverridden(s, e.OriginOf(s) == Exception)
		case next.resistsThinning(s, e.OriginOf(s) == Exception):
			next.setOverridden(s, true)
		default:
			s.Copy(&next.Settings, edited)
			next.setOverridden(s, false)
		}
		if !s.Equal(next.Settings, edited) {
			kept = append(kept, s)
		}
	}
	return next, kept
}

// keepsRetention reports whether the task's retention s outlives an edit of the policy.
func (e Settings) keepsRetention(s setting.Setting, edited task.Settings) bool {
	switch e.OriginOf(s) {
	case Exception: // a longer one also outlives a policy that catches up with it, and is shortened later
		return covers(s, e.Settings, e.Policy) || !covers(s, edited, e.Settings)
	case History:
		return covers(s, edited, e.Policy)
	default:
		return false
	}
}

// resistsThinning reports whether the policy's value of s would let thinning delete more than the owner has allowed for this copy.
func (e Settings) resistsThinning(s setting.Setting, isException bool) bool {
	if !isException && !e.hasLongerHistory() {
		return false
	}
	switch s.Name {
	case setting.WhenFull:
		return !e.Thins() && (e.Policy.Thins() || isException)
	case setting.KeepAtLeast:
		return !covers(s, e.Policy, e.Settings) && (e.Thins() || isException)
	default:
		return false
	}
}

// hasLongerHistory reports whether the owner has given the copy a longer history than that of its policy.
func (e Settings) hasLongerHistory() bool {
	return slices.ContainsFunc(e.From(Exception), func(s setting.Setting) bool {
		return s.Name == setting.KeepThere && !covers(s, e.Policy, e.Settings)
	})
}

// extended returns own with a retention s that also keeps the snapshots of that in other.
func extended(s setting.Setting, own, other task.Settings) task.Settings {
	if s.Name == setting.KeepThere {
		own.KeepTarget = lifecycle.KeepBoth(own.KeepTarget, other.KeepTarget)
		return own
	}
	return lifecycle.KeepBothOnSource(own, other)
}
