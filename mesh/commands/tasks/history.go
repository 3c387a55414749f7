package tasks

import (
	"cmp"
	"slices"

	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

// orphanedKey returns the key of a replica that the share has in the target pool under an earlier name, and that no task
// knows, as after a reinstallation of the target. It returns "" if there is none. all are the stored tasks.
func (nt *newTask) orphanedKey(all []state.Task) (orphaned string) {
	if !lifecycle.KindOf(nt.Task).OfShare() {
		return ""
	}
	for _, c := range nt.replicas {
		key := string(c.ID.Key)
		writesIt := func(t state.Task) bool {
			return t.Target == c.ID.Holder && t.TargetPool == c.PoolName && t.Replica() == key
		}
		isOwn := c.Share == nt.Task.ShareUUID && !c.Inherited && c.State != inventory.Promoted
		switch {
		case !isOwn && !nt.inherits(c):
		case key == nt.Task.Share:
			return ""
		case !slices.ContainsFunc(all, writesIt):
			orphaned = key
		}
	}
	return orphaned
}

// continueHistory gives a named task the retention of the replica that it continues, unless the owner has chosen one.
// If neither the target nor an earlier task knows that retention now, the first run inherits it.
func (nt *newTask) continueHistory(all []state.Task) {
	t := &nt.Task
	earlier, hasEarlier := lastWriter(all, *t)
	if hasEarlier {
		t.LocalDays = earlier.LocalDays // other buckets would prune the history
	}
	i := slices.IndexFunc(nt.replicas, func(c inventory.Copy) bool { return string(c.ID.Key) == t.Replica() })
	switch wasAsked := nt.remote.Name != ""; {
	case i >= 0:
		nt.foundKeep = cmp.Or(nt.replicas[i].Settings.KeepTarget, earlier.KeepTarget)
	case !wasAsked:
		nt.foundKeep = earlier.KeepTarget
	}
	if nt.given.Settings.KeepTarget == "" {
		lifecycle.Propose(t, cmp.Or(nt.foundKeep, t.KeepTarget))
	}
}

// lastWriter returns the latest task that has sent the share of t to the same pool, whichever appliance had that disk.
func lastWriter(all []state.Task, t state.Task) (last state.Task, found bool) {
	for _, other := range all {
		isSamePool := other.Target == t.Target && other.TargetPool == t.TargetPool
		isSameDisk := !t.TargetDisk.IsZero() && other.TargetDisk == t.TargetDisk
		if other.ShareUUID == t.ShareUUID && (isSamePool || isSameDisk) && !other.Created.Before(last.Created) {
			last = other
			found = true
		}
	}
	return last, found
}

// shortenedKeep returns the retention that the replica has had, if the new task keeps less, or "".
func (nt *newTask) shortenedKeep() string {
	if lifecycle.KeepBoth(nt.Task.KeepTarget, nt.foundKeep) == nt.Task.KeepTarget {
		return ""
	}
	return nt.foundKeep
}

// impose gives t the settings of the policy or relay that maintains it, without shortening the histories that it had earlier.
func impose(t *state.Task, settings effective.Settings, earlier state.Task) {
	settings.Continuing(earlier).AssignTo(t)
	lifecycle.Propose(t, t.KeepTarget)
}
