package placement

import (
	"cmp"
	"slices"
	"strconv"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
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
	case c.newSite != other.newSite:
		return c.newSite
	}
	return c.room > other.room
}

func (c candidate) reason() string {
	switch {
	case c.hasParent:
		return "it holds the enclosing share"
	case c.hasSnapshot:
		return "it already has a snapshot"
	case c.newSite:
		return "it shares no site with the other copies"
	}
	return "it has the most free space"
}

// bestPool returns the best pool of a holder for g, optionally limited to one name.
func (r *reconciler) bestPool(g *Goal, h *Holder, only string) (best candidate, found bool) {
	s := g.Share
	for _, p := range h.Pools {
		if (only != "" && p.Name != only) || p.UUID == s.Pool || (len(p.Shares) > 0 && !slices.Contains(p.Shares, s.Name)) {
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

// addAnywhere adds a task to the best appliance that has none for the share. replaced is zero except in a drain.
func (r *reconciler) addAnywhere(g *Goal, replaced Task) {
	var best candidate
	var unable, drained *Holder
	existing := r.tasks[g.Share.UUID]
	for i := range r.Holders {
		h := &r.Holders[i]
		if h.ID == r.Source || hasTarget(existing, h.ID) {
			continue
		}
		if h.Draining {
			drained = h
			continue
		}
		c, ok := r.bestPool(g, h, "")
		if ok && (best.holder == nil || c.isBetterThan(best)) {
			best = c
		} else if !ok && (unable == nil || h.Online) {
			unable = h
		}
	}
	switch {
	case best.holder != nil:
		r.add(g, best, replaced, best.reason())
	case unable != nil:
		r.explain(g, unable, "")
	case drained != nil:
		g.Shortage = "no further appliance is available, and " + drained.Name + " is drained"
		g.Hint = shell.Command("sudo btrmesh appliance drain %s --undo", drained.Name)
	default:
		g.Shortage, g.Hint = "no further appliance is available", "sudo btrmesh pair invite"
	}
}

// addNamed adds a task to a target that the policy names, unless there is one.
func (r *reconciler) addNamed(g *Goal, target state.PolicyTarget) {
	h, isMember := r.holders[target.Appliance]
	existing := r.tasks[g.Share.UUID]
	i := slices.IndexFunc(existing, func(t Task) bool { return t.Target == h.ID && (target.Pool == "" || t.TargetPool == target.Pool) })
	switch {
	case (!isMember || h.Draining) && len(g.Tasks) >= g.Wanted:
	case !isMember || h.Draining:
		g.Shortage = "a target of the policy was removed or drained"
		g.Hint = shell.Command("sudo btrmesh policy edit %s --copies %s", g.Policy, strconv.Itoa(g.Wanted))
	case i >= 0 && !existing[i].Phase.Runs():
		g.Shortage, g.Hint = existing[i].Name+" is disabled", shell.Command("sudo btrmesh task enable %s", existing[i].Name)
	case i < 0:
		if c, ok := r.bestPool(g, &h, target.Pool); ok {
			r.add(g, c, Task{}, "the policy names it")
		} else {
			r.explain(g, &h, target.Pool)
		}
	}
}

func (r *reconciler) add(g *Goal, c candidate, replaced Task, reason string) {
	t := Task{
		Policy: g.Policy, Share: g.Share.UUID, Set: g.Set, Target: c.holder.ID, TargetPool: c.pool,
		Replaces: replaced.Target, Phase: task.Active,
	}
	r.Changes = append(r.Changes, Change{Action: Add, Task: t, Like: replaced.Name, Reason: reason})
	r.tasks[t.Share], g.Tasks = append(r.tasks[t.Share], t), append(g.Tasks, t)
	if !c.hasSnapshot {
		r.promised[t.place()] += g.Share.Size
	}
}

// explain records why a holder cannot take a copy.
func (r *reconciler) explain(g *Goal, h *Holder, only string) {
	allow := func(pool string) string {
		return shell.Command("on %s: sudo btrmesh pool allow %s %s", h.Name, pool, r.holders[r.Source].Name)
	}
	switch i := slices.IndexFunc(h.Pools, func(p Pool) bool { return only == "" || p.Name == only }); {
	case !h.Online:
		g.Shortage, g.Hint = h.Name+" is offline", shell.Command("btrmesh ping %s", h.Name)
	case i < 0:
		g.Shortage, g.Hint = h.Name+" has not granted a usable pool", allow(cmp.Or(only, "POOL"))
	case len(h.Pools[i].Shares) > 0 && !slices.Contains(h.Pools[i].Shares, g.Share.Name):
		g.Shortage, g.Hint = h.Name+" does not accept this share", allow(h.Pools[i].Name)+shell.Command(" --add-share %s", g.Share.Name)
	default:
		g.Shortage, g.Hint = h.Name+" has no room for ~"+control.IEC.Size(g.Share.Size), shell.Command("btrmesh pool list --on %s", h.Name)
	}
}
