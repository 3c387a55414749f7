package inventory

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/state/task"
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

// IsAway reports whether t waits for a disk that may be unplugged, or for an appliance that may be off.
func (inv *Inventory) IsAway(t Task) bool {
	return inv.IsAsleep(t) || t.Settings.MayBeAway() && t.Phase.Runs() && inv.members[t.Target].IsUnplugged(t)
}

// IsAsleep reports whether t waits for an appliance that may be off, for however long it has been.
func (inv *Inventory) IsAsleep(t Task) bool {
	target, isMember := inv.members[t.Target]
	return t.Settings.MaySleep() && t.Phase.Runs() && isMember && !target.Online
}

// IsAsleep is like Inventory.IsAsleep for a local task.
func (svc *Service) IsAsleep(t state.Task) bool {
	isOtherMember := t.Target != svc.Me && svc.Members.Has(t.Target)
	return t.MaySleep() && t.Enabled && isOtherMember && !svc.Peers.Get(t.Target).Online
}

// IsAway is like Inventory.IsAway for a local task, according to the last report of its target.
func (svc *Service) IsAway(t state.Task) bool {
	return svc.IsAsleep(t) || t.MayBeAway() && t.Enabled && svc.ReportOf(t.Target).IsUnplugged(svc.Task(t))
}

// UnlistedDisk returns a gap if t has sent a copy to a local disk that has left the list of pools. A pool that was found
// automatically does so when it is unmounted.
func (svc *Service) UnlistedDisk(t state.Task) (gap model.Gap, isUnlisted bool) {
	goesToLocalDisk := t.Target == svc.Me && !model.IsVault(t.TargetPool)
	if !goesToLocalDisk || t.Base.IsZero() || t.Phase == task.Archived {
		return model.Gap{}, false
	}
	isTarget := func(v pools.View) bool { return v.Name == t.TargetPool || (!v.UUID.IsZero() && v.UUID == t.TargetDisk) }
	if slices.ContainsFunc(svc.Pools.List(), isTarget) {
		return model.Gap{}, false
	}
	return model.Gap{Appliance: svc.Name(), Pool: t.TargetPool, Reason: "its disk is not mounted; plug it in and mount it"}, true
}

// ListForOwner is like List, with a further gap for each UnlistedDisk. Those concern no other appliance.
func (svc *Service) ListForOwner(ctx context.Context) (model.Listing[Replica], error) {
	all, err := svc.List(ctx)
	if err != nil {
		return all, err
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return all, fmt.Errorf("read tasks: %w", err)
	}
	for _, t := range tasks {
		if gap, isUnlisted := svc.UnlistedDisk(t); isUnlisted && !slices.Contains(all.Gaps, gap) {
			all.Gaps = append(all.Gaps, gap)
		}
	}
	return all, nil
}

func (svc *Service) isDue(t state.Task) bool {
	_, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
	step := svc.Steps.Get(t.Name)
	return running || step.Queued || !t.RunRequested.IsZero()
}
