package binding

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// namesakes are the tasks of other shares that have had the same name as the share of a task. A rollback
// of such a share must not attract that task, whose own share would then no longer be copied.
type namesakes []state.Task

// namesakesOf returns the tasks that compete with t for share: they knew another subvolume under its name,
// and have no history in common with t.
func namesakesOf(t state.Task, share btrfs.Share, all []state.Task) namesakes {
	var found namesakes
	for _, other := range all {
		hasName := other.Phase != task.Archived && other.Pool == t.Pool && other.Share == share.Name
		knewAnother := slices.ContainsFunc(historyOf(other), func(uuid btrfs.UUID) bool { return uuid != share.UUID })
		isRelated := slices.ContainsFunc(historyOf(other), func(uuid btrfs.UUID) bool { return slices.Contains(historyOf(t), uuid) })
		if hasName && knewAnother && !isRelated {
			found = append(found, other)
		}
	}
	return found
}

// own reports whether a subvolume is in the history of one of the tasks.
func (n namesakes) own(subvolume btrfs.UUID) bool {
	return slices.ContainsFunc(n, func(other state.Task) bool { return slices.Contains(historyOf(other), subvolume) })
}

// supersede reports whether one of the tasks is newer than t. Its share is then taken to have had the name last.
func (n namesakes) supersede(t state.Task) bool {
	return slices.ContainsFunc(n, func(other state.Task) bool { return other.Created.After(t.Created) })
}

// historyOf returns the subvolumes that t is bound to, has left, or descends from.
func historyOf(t state.Task) []btrfs.UUID {
	return slices.DeleteFunc(append([]btrfs.UUID{t.ShareUUID, t.Lineage}, t.Former[:]...), btrfs.UUID.IsZero)
}
