package places

import (
	"btrmesh/internal/snapshot/model"
)

// IsGivenUp reports whether the owner does not want the share of r back after a loss. The end of a task does not show
// that: the share may have moved on to another place, or have outlived its policy.
func (r Replica) IsGivenUp() bool {
	t := r.Task
	if !t.IsGivenUp() {
		return false
	}
	isExcluded := r.Policy != nil && model.MatchesShare(r.Policy.Exclude, t.PoolName, t.ShareName)
	if !t.IsLive() || isExcluded {
		return true
	}
	isCopiedElsewhere := len(r.Siblings) > 0
	hasOutlivedTask := t.ShareExists && t.Policy == "" // a policy archives the tasks of the shares that it no longer selects
	return !isCopiedElsewhere && !hasOutlivedTask
}
