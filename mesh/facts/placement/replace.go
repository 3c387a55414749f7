package placement

import (
	"cmp"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// settleTime is how long a source must have been connected before it judges others to be offline.
const settleTime = 10 * time.Minute

// heldShare is a share with all its parts on one appliance.
type heldShare struct {
	root   btrfs.UUID
	holder certs.ID
}

// root returns the outermost share that the policy of g copies together with its share.
func (g Goal) root() btrfs.UUID { return cmp.Or(g.Set, g.Share.UUID) }

// findGivenUp returns the copies that p must replace. A holder that fails one part loses the whole share, because a full one
// still confirms the parts that have not changed, and no place would have them all.
func (r *reconciler) findGivenUp(p state.Policy, goals []Goal) map[heldShare]bool {
	givenUp := map[heldShare]bool{}
	if len(p.Targets) > 0 {
		return givenUp
	}
	for _, g := range goals {
		for _, t := range r.tasks[g.Share.UUID] {
			_, isMember := r.holders[t.Target]
			if isMember && t.Target != r.Source && r.isGivenUp(t, p.ReplaceAfter) {
				givenUp[heldShare{g.root(), t.Target}] = true
			}
		}
	}
	return givenUp
}

// isGivenUp reports whether the target of t has been offline or refusing for too long.
func (r *reconciler) isGivenUp(t Task, after time.Duration) bool {
	if after == 0 || r.Starved || r.ConnectedFor < min(after, settleTime) {
		return false
	}
	holder := r.holders[t.Target]
	offline := !holder.Online && r.Now.Sub(holder.LastSeen) >= after+t.MayBeAway
	refusing := !t.RefusedSince.IsZero() && r.Now.Sub(t.RefusedSince) >= after
	return offline || refusing
}

// endReplaced archives the tasks of p to the holders that it has given up, once enough others have the whole share. The old
// copies stay. A drain ends its tasks itself.
func (r *reconciler) endReplaced(p state.Policy, goals []Goal, givenUp map[heldShare]bool) {
	if len(givenUp) == 0 {
		return
	}
	whole := countWholeCopies(goals)
	for _, g := range goals {
		if whole[g.root()] < g.Wanted {
			continue
		}
		r.archive(g.Share, func(t Task) bool {
			isRunByPolicy := t.Policy == p.Name && t.Phase == task.Active
			return isRunByPolicy && givenUp[heldShare{g.root(), t.Target}] && !r.holders[t.Target].Draining
		})
	}
}

// countWholeCopies counts, by outermost share, the appliances that have a current copy of each part and keep it so.
func countWholeCopies(goals []Goal) map[btrfs.UUID]int {
	parts := map[btrfs.UUID]int{}
	current := map[heldShare]int{}
	for _, g := range goals {
		parts[g.root()]++
		for _, t := range g.Tasks {
			if t.Phase == task.Active && t.Confirmed && !t.Failing {
				current[heldShare{g.root(), t.Target}]++
			}
		}
	}
	whole := map[btrfs.UUID]int{}
	for held, n := range current {
		if n == parts[held.root] {
			whole[held.root]++
		}
	}
	return whole
}
