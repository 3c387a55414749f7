package sharetree

import (
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state/task"
)

// FailoverHasEnded reports whether the share of l has left for its target, is still expected on its source, and is known to be
// in use nowhere else. Work that has come back and awaits a failback keeps the failover open.
func (l Link) FailoverHasEnded() bool {
	inv := l.From.tree.Inventory
	t := l.Task
	hasLeft := (t.Role == shares.Superseded && t.Phase == task.Retired) || t.Phase == task.HandedOver
	if !hasLeft {
		return false
	}
	twins := seq.Filter(inv.Tasks(), func(other inventory.Task) bool { return mayBeTwin(t, other) })
	isUndone := slices.ContainsFunc(twins, func(twin inventory.Task) bool { return twin.Role == shares.Copy })
	exists := t.Drift == "" || t.Drift == inventory.Diverged
	if isMissed := t.IsGone() && isUndone; !exists && !isMissed {
		return false
	}
	if isPromoted(inv, t) || slices.ContainsFunc(twins, isInUse) || awaitsFailback(inv, t) {
		return false
	}
	target, isMember := inv.Member(t.Target)
	if !isMember {
		return true
	}
	if !target.Covers(t.TargetPool) {
		return false
	}
	_, hasReplica := inv.Copy(t.Route())
	isDeleted := slices.ContainsFunc(twins, func(twin inventory.Task) bool { return twin.Role == shares.Deleted })
	if t.Phase == task.HandedOver {
		return !isDeleted
	}
	// Without the replica, the stand-in may have lost its disk, and the owner may yet restore the share there.
	return hasReplica || isDeleted || isUndone
}

// mayBeTwin reports whether other may belong to another subvolume of the share of t. The IDs differ if an earlier
// release made the failover.
func mayBeTwin(t, other inventory.Task) bool {
	if other.Share == t.Share || !other.Kind.OfShare() {
		return false
	}
	isBesideReplica := other.Share.Appliance == t.Target && other.PoolName == t.TargetPool
	return other.ID == t.ID || (isBesideReplica && other.ShareName == t.ShareName)
}

func isInUse(t inventory.Task) bool {
	if t.Phase == task.Archived {
		return t.ShareExists
	}
	return !shares.HasMoved(t.Role) && !t.IsGone()
}

func isPromoted(inv *inventory.Inventory, t inventory.Task) bool {
	return slices.ContainsFunc(inv.CopiesOf(t.Share.Subvolume), func(c inventory.Copy) bool { return c.State == inventory.Promoted })
}

// awaitsFailback reports whether the target of t has made a copy of the share, and has then handed it over or was lost.
func awaitsFailback(inv *inventory.Inventory, t inventory.Task) bool {
	return slices.ContainsFunc(inv.Copies(), func(c inventory.Copy) bool {
		isOfShare := c.ShareID == t.ID || (c.ID.Source == t.Target && string(c.ID.Key) == t.ShareName)
		if !isOfShare || c.Share == t.Share.Subvolume || slices.Contains(t.Former, c.Share) || c.State == inventory.Promoted {
			return false
		}
		writer, hasWriter := inv.Writer(c.Route())
		return !hasWriter || writer.HasSentLast()
	})
}
