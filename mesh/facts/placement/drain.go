package placement

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/state/task"
)

// drain replaces the tasks of s whose target is drained, and archives them once the new copy is confirmed.
func (r *reconciler) drain(s Share) {
	superseded := seq.Filter(r.tasks[s.UUID], r.isSuperseded)
	r.archive(s, func(t Task) bool { return slices.Contains(superseded, t) })
	var drained []string
	for _, t := range r.tasks[s.UUID] {
		if t.Phase != task.Active || !r.holders[t.Target].Draining {
			continue
		}
		switch next, replaced := r.replacement(t); {
		case next.Confirmed && next.Phase == task.Active, r.isSurplus(t):
			drained = append(drained, t.Name)
		case !replaced:
			g := Goal{Share: s, Policy: t.Policy, Set: t.Set, Wanted: 1}
			r.addAnywhere(&g, t)
			g.Policy = ""
			r.Goals = append(r.Goals, g)
		}
	}
	r.archive(s, func(t Task) bool { return slices.Contains(drained, t.Name) })
	r.settle(s)
}

// isSuperseded reports whether t is an unconfirmed replacement, and the owner has since chosen another successor
// that lacks the share.
func (r *reconciler) isSuperseded(t Task) bool {
	drained := r.holders[t.Replaces]
	_, isChosen := r.successorFor(t.Share, drained)
	isDone := t.Confirmed && t.Phase == task.Active
	return drained.Draining && isChosen && !isDone && !r.isNamed(t) && r.hasActiveTask(t.Share, drained.ID)
}

// successorFor returns the holder that must take a share from a drained one, if there is one.
func (r *reconciler) successorFor(share btrfs.UUID, drained Holder) (Holder, bool) {
	successor, isChosen := r.holders[drained.Successor]
	return successor, isChosen && !successor.Draining && !hasTarget(r.tasks[share], successor.ID)
}

func (r *reconciler) hasActiveTask(share btrfs.UUID, target certs.ID) bool {
	return slices.ContainsFunc(r.tasks[share], func(t Task) bool { return t.Target == target && t.Phase == task.Active })
}

// settle ends the role of each replacement whose drain is complete or undone. A later drain of the same
// appliance would otherwise mistake it for a new copy.
func (r *reconciler) settle(s Share) {
	tasks := r.tasks[s.UUID]
	for i, t := range tasks {
		inProgress := r.holders[t.Replaces].Draining && hasTarget(tasks, t.Replaces)
		if !t.Replaces.IsZero() && !inProgress {
			tasks[i].Replaces = certs.ID{}
			r.Changes = append(r.Changes, Change{Action: Settle, Task: tasks[i]})
		}
	}
}

// replacement returns the task that replaces t in a drain.
func (r *reconciler) replacement(t Task) (Task, bool) {
	for _, other := range r.tasks[t.Share] {
		if _, isMember := r.holders[other.Target]; other.Replaces == t.Target && isMember {
			return other, true
		}
	}
	return Task{}, false
}

// isSurplus reports whether the policy that chose the target of t has enough confirmed copies without it.
func (r *reconciler) isSurplus(t Task) bool {
	p := r.policyOf(t)
	if p.Copies == 0 || len(p.Targets) > 0 {
		return false
	}
	holders := map[certs.ID]bool{}
	for _, other := range r.tasks[t.Share] {
		holder, isMember := r.holders[other.Target]
		stays := isMember && !holder.Draining && other.Target != r.Source && other.Phase == task.Active
		if stays && other.Confirmed {
			holders[other.Target] = true
		}
	}
	return int64(len(holders)) >= p.Copies
}
