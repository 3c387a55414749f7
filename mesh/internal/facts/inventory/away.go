package inventory

import (
	"slices"

	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// Pool returns the named pool, if r lists it.
func (r Report) Pool(name string) (Pool, bool) {
	i := slices.IndexFunc(r.Pools, func(p Pool) bool { return p.Name == name })
	if i < 0 {
		return Pool{}, false
	}
	return r.Pools[i], true
}

// IsUnplugged reports whether r says that the target disk of t is not mounted. A pool that an appliance has
// found by itself leaves its report, unless it is granted to another.
func (r Report) IsUnplugged(t Task) bool {
	if pool, isListed := r.Pool(t.TargetPool); isListed {
		return pool.Unplugged
	}
	return t.Target == t.Share.Appliance && !r.At.IsZero()
}

// IsAway reports whether t waits for a disk that may be unplugged.
func (inv *Inventory) IsAway(t Task) bool {
	return t.Settings.MayBeAway() && t.Phase.Runs() && inv.members[t.Target].IsUnplugged(t)
}

// IsAway is like Inventory.IsAway for a local task, according to the last report of its target.
func (svc *Service) IsAway(t state.Task) bool {
	return t.MayBeAway() && t.Enabled && svc.ReportOf(t.Target).IsUnplugged(svc.Task(t))
}

func (svc *Service) isDue(t state.Task) bool {
	_, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
	step := svc.Steps.Get(t.Name)
	return running || step.Queued || !t.RunRequested.IsZero()
}
