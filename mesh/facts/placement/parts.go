package placement

import (
	"slices"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// includeParts gives the parts of a share the copies that its recursive tasks make of it.
func (r *reconciler) includeParts() {
	models := map[btrfs.UUID][]Task{} // by share, the stored tasks whose settings its parts get
	for _, s := range r.Shares {
		for _, outer := range models[s.Parent] {
			isSent := slices.ContainsFunc(r.tasks[s.UUID], func(t Task) bool { return t.place() == outer.place() })
			if isSent || !r.mayInclude(s, outer) {
				continue
			}
			added := Task{Share: s.UUID, Target: outer.Target, TargetPool: outer.TargetPool, Phase: task.Active}
			r.tasks[s.UUID] = append(r.tasks[s.UUID], added)
			r.Changes = append(r.Changes, Change{Action: Add, Task: added, Like: outer.Name, Reason: HoldsParent})
			models[s.UUID] = append(models[s.UUID], outer)
		}
		for _, t := range r.tasks[s.UUID] {
			holder := r.holders[t.Target]
			if t.Recursive && t.Policy == "" && t.Phase == task.Active && holder.Online && !holder.Draining {
				models[s.UUID] = append(models[s.UUID], t)
			}
		}
	}
}

// mayInclude reports whether a part can go where outer sends the share around it, and the owner has not decided against that.
func (r *reconciler) mayInclude(part Share, outer Task) bool {
	excludes := func(p state.Policy) bool {
		return !p.Disabled && matches(p.Exclude, part) && !matches(p.Exclude, r.shares[part.Parent])
	}
	isUnwanted := slices.Contains(part.ArchivedFor, outer.place()) || slices.ContainsFunc(r.policies, excludes)
	isUnfit := part.HasKeys || part.Swap || !utf8.ValidString(part.Name)
	return !isUnwanted && !isUnfit && r.byProducts[part.UUID] == NotSkipped
}
