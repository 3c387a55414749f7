package placement

import (
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
	"btrmesh/state/task"
)

// candidate is a pool that could take a copy, with the criteria for choosing it, most important first.
type candidate struct {
	holder      *Holder
	pool        string
	hasParent   bool // it receives the enclosing share
	hasSnapshot bool
	fitsSet     bool // it also has room for the nested subvolumes
	newSite     bool
	room        int64
}

func (c candidate) isBetterThan(other candidate) bool {
	switch {
	case c.hasParent != other.hasParent:
		return c.hasParent
	case c.hasSnapshot != other.hasSnapshot:
		return c.hasSnapshot
	case c.fitsSet != other.fitsSet:
		return c.fitsSet
	case c.holder.IsOwn != other.holder.IsOwn:
		return c.holder.IsOwn
	case c.newSite != other.newSite:
		return c.newSite
	}
	return c.room > other.room
}

func (c candidate) reason(hasForeignRival bool) Reason {
	switch {
	case c.hasParent:
		return HoldsParent
	case c.hasSnapshot:
		return HasSnapshot
	case c.holder.IsOwn && hasForeignRival:
		return SameOwner
	case c.newSite:
		return NewSite
	}
	return MostSpace
}

// bestPool returns the best pool of a holder for g, optionally limited to one name.
func (r *reconciler) bestPool(g *Goal, h *Holder, only string) (best candidate, found bool) {
	s := g.Share
	for _, p := range h.Pools {
		isWanted := p.Name == only || (only == "" && !model.IsVault(p.Name)) // a vault is never chosen
		if !isWanted || p.UUID == s.Pool || !p.Shares.Allows(s.Name) {
			continue
		}
		place := state.PolicyTarget{Appliance: h.ID, Pool: p.Name}
		c := candidate{holder: h, pool: p.Name, room: p.Room - r.promised[place], hasSnapshot: slices.Contains(s.CopiesIn, p.UUID)}
		if c.room <= 0 || (c.room < s.Size && !c.hasSnapshot) {
			continue
		}
		c.hasParent = !g.Set.IsZero() && slices.ContainsFunc(r.tasks[s.Parent], func(t Task) bool { return t.place() == place })
		c.fitsSet = c.room >= s.Size+r.nestedSize[s.UUID]
		c.newSite = h.Site != r.holders[r.Source].Site &&
			!slices.ContainsFunc(g.Tasks, func(t Task) bool { return r.holders[t.Target].Site == h.Site })
		if !found || c.isBetterThan(best) {
			best, found = c, true
		}
	}
	return best, found
}

// addAnywhere adds a task to the best trusted appliance that has none for the share. replaced is zero
// except in a drain, which prefers the chosen successor to all others unless that has the share already.
func (r *reconciler) addAnywhere(g *Goal, replaced Task) {
	var best candidate
	var choices int
	var hasForeignChoice bool
	var undecided, withdrawn, unable, drained *Holder
	existing := r.tasks[g.Share.UUID]
	successor, onlySuccessor := r.successorFor(g.Share.UUID, r.holders[replaced.Target])
	for i := range r.Holders {
		h := &r.Holders[i]
		if h.ID == r.Source || hasTarget(existing, h.ID) || (onlySuccessor && h.ID != successor.ID) {
			continue
		}
		switch c, fits := r.bestPool(g, h, ""); {
		case h.Draining:
			drained = h
		case h.Trust == state.TrustWithdrawn:
			withdrawn = h
		case !fits:
			if unable == nil || h.isBetterRemedyThan(unable) {
				unable = h
			}
		case h.Trust != state.TrustGiven:
			undecided = h
		default:
			choices++
			hasForeignChoice = hasForeignChoice || !h.IsOwn
			if best.holder == nil || c.isBetterThan(best) {
				best = c
			}
		}
	}
	switch {
	case best.holder != nil && onlySuccessor:
		r.add(g, best, replaced, Successor)
	case choices == 1:
		r.add(g, best, replaced, OnlyChoice)
	case choices > 1:
		r.add(g, best, replaced, best.reason(hasForeignChoice))
	case undecided != nil:
		g.Shortage = Shortage{Cause: Untrusted, Holder: undecided.ID}
	case unable != nil:
		g.Shortage = whyUnable(g.Share, unable, "")
	case drained != nil:
		g.Shortage = Shortage{Cause: Drained, Holder: drained.ID}
	case withdrawn != nil:
		g.Shortage = Shortage{Cause: Untrusted, Holder: withdrawn.ID}
	default:
		g.Shortage = Shortage{Cause: NoAppliance}
	}
}

// isBetterRemedyThan reports whether a shortage should name h, if neither holder can take a copy.
func (h *Holder) isBetterRemedyThan(other *Holder) bool {
	if h.HasNoPool != other.HasNoPool {
		return other.HasNoPool
	}
	otherIsUsable := other.Online && other.Trust == state.TrustGiven
	return h.Online && (h.Trust == state.TrustGiven || !otherIsUsable)
}

// addNamed adds a task to a target that the policy names, unless there is one.
func (r *reconciler) addNamed(g *Goal, target state.PolicyTarget) {
	h, isMember := r.holders[target.Appliance]
	existing := r.tasks[g.Share.UUID]
	i := slices.IndexFunc(existing, func(t Task) bool { return t.place() == target || t.place().Holder() == target })
	switch {
	case (!isMember || h.Draining) && len(g.Tasks) >= g.Wanted:
	case !isMember || h.Draining:
		g.Shortage = Shortage{Cause: TargetGone}
	case i >= 0 && existing[i].Phase.Runs():
	case h.NamedByRecovery && h.Trust != state.TrustGiven:
		g.Shortage = Shortage{Cause: Untrusted, Holder: h.ID}
	case i >= 0:
		g.Shortage = Shortage{Cause: TaskDisabled, Task: existing[i].Name}
	default:
		r.addTo(g, &h, target.Pool)
	}
}

// addTo adds a task to a named holder, optionally to one named pool. A rotating disk need not be there.
func (r *reconciler) addTo(g *Goal, h *Holder, pool string) {
	if c, ok := r.bestPool(g, h, pool); ok {
		r.add(g, c, Task{}, Named)
		return
	}
	disk, isUnplugged := r.unplugged(h, pool)
	switch {
	case !g.Rotates || !isUnplugged:
		g.Shortage = whyUnable(g.Share, h, pool)
		if g.Shortage.Cause == NoRoom {
			r.demand(g, h, g.Shortage.Pool)
		}
	case !disk.Shares.Allows(g.Share.Name):
		g.Shortage = Shortage{Cause: ShareRefused, Holder: h.ID, Pool: pool}
	default:
		r.add(g, candidate{holder: h, pool: pool}, Task{}, NamedButAway)
	}
}

// unplugged returns the named pool if it is known not to be mounted. Another member lists the pools that
// it has granted. The source may not list its own disk at all.
func (r *reconciler) unplugged(h *Holder, name string) (Pool, bool) {
	if i := slices.IndexFunc(h.Unplugged, func(p Pool) bool { return p.Name == name }); i >= 0 {
		return h.Unplugged[i], true
	}
	isListed := slices.ContainsFunc(h.PoolNames, func(listed string) bool { return strings.EqualFold(listed, name) })
	return Pool{Name: name}, h.ID == r.Source && len(h.PoolNames) > 0 && !isListed
}

func (r *reconciler) add(g *Goal, c candidate, replaced Task, reason Reason) {
	if g.Share.HasKeys && !model.IsVault(c.pool) {
		g.Shortage = Shortage{Cause: KeysInShare, Task: replaced.Name}
		return
	}
	t := Task{
		Policy: g.Policy, Share: g.Share.UUID, Set: g.Set, Target: c.holder.ID, TargetPool: c.pool,
		Replaces: replaced.Target, Phase: task.Active,
	}
	r.Changes = append(r.Changes, Change{Action: Add, Task: t, Like: replaced.Name, Reason: reason})
	r.tasks[t.Share] = append(r.tasks[t.Share], t)
	g.Tasks = append(g.Tasks, t)
	if !c.hasSnapshot {
		r.demand(g, c.holder, c.pool)
		r.promised[t.place()] += g.Share.Size
	}
}

// whyUnable says why a holder cannot take a copy of s, optionally in one named pool.
func whyUnable(s Share, h *Holder, only string) Shortage {
	isWanted := func(p Pool) bool { return p.Name == only || (only == "" && !model.IsVault(p.Name)) }
	own := slices.IndexFunc(h.Pools, func(p Pool) bool { return isWanted(p) && p.UUID == s.Pool })
	switch i := slices.IndexFunc(h.Pools, func(p Pool) bool { return isWanted(p) && p.UUID != s.Pool }); {
	case !h.Online || h.Silent:
		return Shortage{Cause: Offline, Holder: h.ID}
	case i < 0 && own >= 0:
		return Shortage{Cause: SamePool, Holder: h.ID, Pool: h.Pools[own].Name}
	case i < 0:
		return Shortage{Cause: NotGranted, Holder: h.ID, Pool: only}
	case h.Pools[i].Shares.RefusesPart(s.Name):
		return Shortage{Cause: PartRefused, Holder: h.ID, Pool: h.Pools[i].Name}
	case !h.Pools[i].Shares.Allows(s.Name):
		return Shortage{Cause: ShareRefused, Holder: h.ID, Pool: h.Pools[i].Name}
	default:
		return Shortage{Cause: NoRoom, Holder: h.ID, Pool: h.Pools[i].Name}
	}
}
