package placement

import (
	"cmp"
	"math"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/state"
	"btrmesh/state/task"
)

type reconciler struct {
	World
	Result
	policies   []state.Policy
	shares     map[btrfs.UUID]Share
	holders    map[certs.ID]Holder
	byProducts map[btrfs.UUID]SkipReason
	tasks      map[btrfs.UUID][]Task        // by share, including those to add
	promised   map[state.PolicyTarget]int64 // bytes of the first copies that are still to arrive
	nestedSize map[btrfs.UUID]int64         // bytes of the other shares in a set
}

// Reconcile returns the task changes that bring a source closer to its policies. It never moves a healthy
// copy unless its holder is drained or loses its trust, and it returns no changes once they have been applied.
func Reconcile(policies []state.Policy, w World, tasks []Task) Result {
	r := &reconciler{
		World: w, policies: policies, byProducts: map[btrfs.UUID]SkipReason{},
		shares:  make(map[btrfs.UUID]Share, len(w.Shares)),
		holders: map[certs.ID]Holder{}, tasks: make(map[btrfs.UUID][]Task, len(w.Shares)),
		promised: map[state.PolicyTarget]int64{}, nestedSize: map[btrfs.UUID]int64{},
	}
	for _, h := range w.Holders {
		r.holders[h.ID] = h
	}
	for _, s := range w.Shares {
		r.shares[s.UUID] = s
	}
	for _, t := range tasks {
		r.tasks[t.Share] = append(r.tasks[t.Share], t)
	}
	r.findByProducts()
	for _, share := range w.MovedAway {
		r.archive(Share{UUID: share}, func(t Task) bool { return t.Policy != "" })
	}
	for _, s := range w.Shares {
		r.archive(s, r.lacksConsent)
		for _, t := range r.tasks[s.UUID] {
			if !t.Stored && t.Phase.Runs() {
				r.promised[t.place()] += s.Size
			}
		}
	}
	for _, s := range w.Shares {
		r.drain(s)
	}
	for _, p := range byPrecedence(policies) {
		if !p.Disabled {
			r.apply(p)
		}
	}
	r.includeParts()
	r.findLeftOut()
	return r.Result
}

// byPrecedence puts the policies with named targets first, because their copies also count for the others. Among those, one
// with fewer targets has the settings that the owner has chosen for these places.
func byPrecedence(policies []state.Policy) []state.Policy {
	rank := func(p state.Policy) int { return cmp.Or(len(p.Targets), math.MaxInt) }
	return slices.SortedStableFunc(slices.Values(policies), func(a, b state.Policy) int { return cmp.Compare(rank(a), rank(b)) })
}

func (t Task) place() state.PolicyTarget {
	return state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool}
}

func (r *reconciler) policyOf(t Task) state.Policy {
	if i := slices.IndexFunc(r.policies, func(p state.Policy) bool { return p.Name == t.Policy }); i >= 0 {
		return r.policies[i]
	}
	return state.Policy{}
}

// lacksConsent reports whether a policy chose the target of t, and the owner no longer trusts it.
func (r *reconciler) lacksConsent(t Task) bool {
	return t.Policy != "" && r.holders[t.Target].Trust == state.TrustWithdrawn && !r.isNamed(t)
}

// isNamed reports whether the policy of t names its target.
func (r *reconciler) isNamed(t Task) bool {
	return slices.ContainsFunc(r.policyOf(t).Targets, func(to state.PolicyTarget) bool { return to.Appliance == t.Target })
}

// archive archives the tasks of s that isUnwanted accepts, except those in a failover.
func (r *reconciler) archive(s Share, isUnwanted func(Task) bool) {
	r.tasks[s.UUID] = slices.DeleteFunc(r.tasks[s.UUID], func(t Task) bool {
		archived := (t.Phase == task.Active || t.Phase == task.Disabled) && isUnwanted(t)
		if archived {
			r.Changes = append(r.Changes, Change{Action: Archive, Task: t})
		}
		return archived
	})
}

func (r *reconciler) apply(p state.Policy) {
	r.noteUnmatched(p)
	goals := r.selectShares(p)
	givenUp := r.findGivenUp(p, goals)
	for i := range goals {
		r.count(p, &goals[i], givenUp)
	}
	// Every share gets its first copy before any gets a second.
	for round := range int(p.Copies) {
		for i := range goals {
			if g := &goals[i]; len(p.Targets) > 0 {
				r.addNamed(g, p.Targets[round])
			} else if len(g.Tasks) == round {
				r.addAnywhere(g, Task{})
			}
		}
	}
	r.endReplaced(p, goals, givenUp)
	for i := range goals {
		r.joinParent(p, &goals[i])
		r.tidy(goals[i])
		goals[i].Surplus = r.surplus(p, goals[i])
	}
	r.Goals = append(r.Goals, goals...)
}

// joinParent adds a copy of a part that had to go elsewhere than the share around it, so that one place has the whole share.
func (r *reconciler) joinParent(p state.Policy, g *Goal) {
	if len(p.Targets) > 0 || g.IsShort() || slices.ContainsFunc(r.tasks[g.Share.UUID], func(t Task) bool { return r.isWithParent(*g, t) }) {
		return
	}
	for _, outer := range r.tasks[g.Share.Parent] {
		h := r.holders[outer.Target]
		if outer.Policy == p.Name && outer.Phase == task.Active && h.Online && !h.Draining {
			r.addNamed(g, outer.place())
			return
		}
	}
}

func (r *reconciler) isWithParent(g Goal, t Task) bool {
	return hasHolder(r.tasks[g.Share.Parent], t.place())
}

// count sets the tasks that count as copies: one per rotating disk, or else one per appliance that is not given up.
// A task that the operator has disabled keeps its place if the policy chose it.
func (r *reconciler) count(p state.Policy, g *Goal, givenUp map[heldShare]bool) {
	g.Rotates = p.Settings.MayBeAway()
	for _, t := range r.tasks[g.Share.UUID] {
		holder, isMember := r.holders[t.Target]
		_, replaced := r.replacement(t)
		switch {
		case !isMember || (holder.Draining && replaced):
		case g.Rotates:
			if t.Phase.Runs() && (slices.Contains(p.Targets, t.place()) || !t.Replaces.IsZero()) {
				g.Tasks = append(g.Tasks, t)
			}
		case hasHolder(g.Tasks, t.place()):
		case model.IsVault(t.TargetPool) && !slices.Contains(p.Targets, t.place()): // it stands in for no other place
		case NamesOnlyVaults(p) && !model.IsVault(t.TargetPool):
		case !t.Phase.Runs() && (t.Policy != p.Name || len(p.Targets) > 0):
		case len(p.Targets) == 0 && (t.Target == r.Source || givenUp[heldShare{g.root(), t.Target}]):
		default:
			g.Tasks = append(g.Tasks, t)
		}
	}
}

// surplus returns the name of a task that p would not create again, or "".
func (r *reconciler) surplus(p state.Policy, g Goal) string {
	i := slices.IndexFunc(g.Tasks, func(t Task) bool { return t.Policy == p.Name && !r.isWithParent(g, t) })
	if i < 0 {
		i = slices.IndexFunc(g.Tasks, func(t Task) bool { return t.Policy == p.Name })
	}
	if i < 0 || len(g.Tasks) <= g.Wanted || len(p.Targets) > 0 {
		return ""
	}
	return g.Tasks[i].Name
}

func hasTarget(tasks []Task, target certs.ID) bool {
	return slices.ContainsFunc(tasks, func(t Task) bool { return t.Target == target })
}

// hasHolder reports whether one of the tasks sends to the appliance or the vault of a place.
func hasHolder(tasks []Task, place state.PolicyTarget) bool {
	return slices.ContainsFunc(tasks, func(t Task) bool { return t.place().Holder() == place.Holder() })
}

// NamesOnlyVaults reports whether p has targets, and all of them are vaults.
func NamesOnlyVaults(p state.Policy) bool {
	return len(p.Targets) > 0 && !slices.ContainsFunc(p.Targets, func(to state.PolicyTarget) bool { return !model.IsVault(to.Pool) })
}

// tidy archives the policy's tasks to removed appliances and keeps the others in their set. The last
// task of a share stays, because it still takes local snapshots.
func (r *reconciler) tidy(g Goal) {
	for _, t := range r.tasks[g.Share.UUID] {
		switch _, isMember := r.holders[t.Target]; {
		case t.Policy != g.Policy || t.Name == "":
		case !isMember && len(g.Tasks) > 0:
			r.Changes = append(r.Changes, Change{Action: Archive, Task: t})
		case t.Set != g.Set:
			t.Set = g.Set
			r.Changes = append(r.Changes, Change{Action: Regroup, Task: t})
		}
	}
}
