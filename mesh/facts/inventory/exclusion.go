package inventory

import (
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/state"
	"btrmesh/state/task"
)

// LeavesOut reports whether the place of outer is not meant to get the named subvolume inside its share: outer or
// its policy excludes it, and no other task sends it there. It reads only r.Policies and r.Tasks.
func (r Report) LeavesOut(outer Task, name string) bool {
	excludes := func(p state.Policy) bool {
		return p.Name == outer.Policy && model.MatchesShare(p.Exclude, outer.PoolName, name)
	}
	sends := func(t Task) bool {
		sameWay := t.Pool == outer.Pool && t.Target == outer.Target && t.TargetPool == outer.TargetPool
		return sameWay && t.ShareName == name && t.Phase != task.Archived && t.Phase != task.Disabled
	}
	contains := func(rel string) bool { return nesting.Contains(outer.ShareName+"/"+rel, name) }
	isExcluded := slices.ContainsFunc(outer.Excludes, contains) || slices.ContainsFunc(r.Policies, excludes)
	return isExcluded && !slices.ContainsFunc(r.Tasks, sends)
}
