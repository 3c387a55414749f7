package places

import (
	"btrmesh/btrfs/snapshot/model"
)

// IsGivenUp reports whether the owner does not want the share of r back after a loss. The end of a task does not show
// that: the share may have moved on to another place, or have outlived its policy.
func (r Replica) IsGivenUp() bool {
	t := r.Task
	if !t.IsGivenUp() {
		return false
	}
	if !t.IsLive() || r.isExcluded() {
		return true
	}
	isCopiedElsewhere := len(r.Siblings) > 0
	hasOutlivedTask := t.ShareExists && t.Policy == "" // a policy archives the tasks of the shares that it no longer selects
	return !isCopiedElsewhere && !hasOutlivedTask
}

// HasMoved reports whether r ended only because its share left for another appliance.
func (r Replica) HasMoved() bool {
	return r.Task.IsGivenUp() && r.Task.HasMoved() && !r.isExcluded()
}

func (r Replica) isExcluded() bool {
	return r.Policy != nil && model.MatchesShare(r.Policy.Exclude, r.Task.PoolName, r.Task.ShareName)
}
