package placement

import (
	"slices"
	"strings"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// includeParts gives the parts of a share the tasks that its own tasks bring.
func (r *reconciler) includeParts() {
	local := map[btrfs.UUID][]Task{}
	for _, t := range r.World.Local {
		local[t.Share] = append(local[t.Share], t)
	}
	models := map[btrfs.UUID][]Task{} // by share, the stored tasks whose settings its parts get
	for _, s := range r.Shares {
		existing := slices.Concat(r.tasks[s.UUID], local[s.UUID])
		for _, outer := range models[s.Parent] {
			hasTask := slices.ContainsFunc(existing, func(t Task) bool { return t.place() == outer.place() })
			if !hasTask && r.mayInclude(s, outer) {
				r.include(s, outer)
				models[s.UUID] = append(models[s.UUID], outer)
			}
		}
		for _, t := range existing {
			if r.bringsParts(t) {
				models[s.UUID] = append(models[s.UUID], t)
			}
		}
	}
}

// findLeftOut sets LeftOut. It needs the tasks to add.
func (r *reconciler) findLeftOut() {
	if len(r.Exclusions) == 0 {
		return
	}
	isWanted := map[btrfs.UUID]bool{} // by a policy
	for _, g := range r.Goals {
		isWanted[g.Share.UUID] = true
	}
	isLeftOut := map[btrfs.UUID]bool{}
	for _, s := range r.Shares {
		if len(r.tasks[s.UUID]) > 0 || isWanted[s.UUID] {
			continue
		}
		around := r.tasks[s.Parent]
		wantsIt := func(outer Task) bool { return outer.Phase != task.Disabled && !r.excludes(outer, s) }
		excludesIt := func(outer Task) bool { return r.excludes(outer, s) }
		if isLeftOut[s.Parent] || (slices.ContainsFunc(around, excludesIt) && !slices.ContainsFunc(around, wantsIt)) {
			isLeftOut[s.UUID] = true
			r.LeftOut = append(r.LeftOut, s.UUID)
		}
	}
}

// excludes reports whether a task leaves out a part of its share.
func (r *reconciler) excludes(outer Task, part Share) bool {
	return r.Exclusions[outer.Name].Covers(strings.TrimPrefix(part.Name, r.shares[outer.Share].Name+"/"), part.UUID)
}

func (r *reconciler) bringsParts(t Task) bool {
	holder := r.holders[t.Target]
	canReceive := t.Target.IsZero() || (holder.Online && !holder.Draining)
	return t.Scope != task.Alone && t.Policy == "" && t.Phase == task.Active && canReceive
}

func (r *reconciler) include(part Share, outer Task) {
	added := Task{Share: part.UUID, Target: outer.Target, TargetPool: outer.TargetPool, Phase: task.Active}
	change := Change{Action: Add, Task: added, Like: outer.Name, Reason: HoldsParent}
	if outer.Target.IsZero() {
		r.Result.Local = append(r.Result.Local, change)
		return
	}
	r.tasks[part.UUID] = append(r.tasks[part.UUID], added)
	r.Changes = append(r.Changes, change)
	r.Parts = append(r.Parts, part)
}

// mayInclude reports whether a part can go where outer sends the share around it, and the owner has not decided against that.
func (r *reconciler) mayInclude(part Share, outer Task) bool {
	excludes := func(p state.Policy) bool {
		return !p.Disabled && matches(p.Exclude, part) && !matches(p.Exclude, r.shares[part.Parent])
	}
	isUnwanted := r.excludes(outer, part) || slices.ContainsFunc(r.policies, excludes)
	isUnfit := part.HasKeys || part.Swap || !utf8.ValidString(part.Name)
	return !isUnwanted && !isUnfit && r.byProducts[part.UUID] == NotSkipped
}
