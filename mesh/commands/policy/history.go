package policy

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// history says which roles subvolumes have had, according to the tasks of their pool and the inventory.
type history struct {
	inv      *inventory.Inventory
	left     map[btrfs.UUID]bool         // a task has moved on from it
	archived map[btrfs.UUID][]state.Task // its archived tasks
	names    map[btrfs.UUID]string       // the current name of the share that it is or was
}

func newHistory(bound []boundTask, inv *inventory.Inventory) history {
	h := history{
		inv: inv, left: map[btrfs.UUID]bool{},
		archived: map[btrfs.UUID][]state.Task{}, names: map[btrfs.UUID]string{},
	}
	for _, t := range bound {
		if t.Phase == task.Archived {
			h.archived[t.ShareUUID] = append(h.archived[t.ShareUUID], t.Task)
		} else {
			h.names[t.ShareUUID] = t.Share
		}
		for _, former := range t.former {
			h.left[former] = true
			h.names[former] = cmp.Or(h.names[former], t.Share)
		}
	}
	return h
}

// byProduct says which operation left s behind, if any. A copy that was replicated once, or that has
// taken the place of its original, is an ordinary share.
func (h history) byProduct(s localShare) placement.SkipReason {
	wasReplicated := len(h.archived[s.UUID]) > 0 || len(h.inv.CopiesOf(s.UUID)) > 0
	tookPlace := slices.ContainsFunc(h.archived[s.original], func(t state.Task) bool {
		return tasks.IsRestoredInPlace(t, s.Share, s.original)
	})
	switch {
	case h.left[s.UUID]:
		return placement.MovedAside
	case wasReplicated || tookPlace:
		return placement.NotSkipped
	case s.promoted:
		return placement.Promoted
	case !s.original.IsZero() && !s.live: // without its replica, nothing else would protect or report a live share
		return placement.Restored
	}
	return placement.NotSkipped
}
