package inventory

import (
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state/task"
)

// carryOver adds the copies from an earlier report whose pools cannot be read now. They keep the time at
// which they were last seen. A pool that was found automatically leaves the report when it is unmounted.
// Its copies stay for as long as isWritten reports that a task expects them.
func (r *Report) carryOver(earlier Report, isWritten func(Route) bool) {
	listed := make(map[ReplicaID]bool, len(r.Copies))
	for _, c := range r.Copies {
		listed[c.ID] = true
	}
	for _, c := range earlier.Copies {
		if listed[c.ID] || len(r.Copies) >= maxEntries {
			continue
		}
		unreadable := slices.ContainsFunc(r.Pools, func(p Pool) bool {
			same := p.UUID == c.ID.Pool || (p.UUID.IsZero() && p.Name == c.PoolName)
			return same && !p.Complete
		})
		unplugged := !slices.ContainsFunc(r.Pools, func(p Pool) bool { return p.UUID == c.ID.Pool || p.Name == c.PoolName })
		isRemovedVault := unplugged && model.IsVault(c.PoolName)
		if unreadable || (unplugged && !isRemovedVault && isWritten(c.Route())) {
			c.Offline = true
			if stepBack := earlier.At.Sub(r.At); stepBack > maxAhead && !c.AsOf.IsZero() { // the copy keeps its age
				c.AsOf = c.AsOf.Add(-stepBack)
			}
			r.Copies = append(r.Copies, c)
		}
	}
}

// writes reports whether a task of r that is not archived has the given route.
func (r Report) writes(route Route) bool {
	return slices.ContainsFunc(r.Tasks, func(t Task) bool { return t.Route() == route && t.Phase != task.Archived })
}
