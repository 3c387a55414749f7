package health

import (
	"slices"
	"strings"

	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state/task"
)

// UnsentPart is a nested subvolume that no task takes to the place of Task, whose copy therefore can never count.
type UnsentPart struct {
	Task     inventory.Task
	Path     string // relative to the share
	Address  string // selects the subvolume, or its replica, on the appliance of Task
	Disabled string // its task to that place, if the owner has disabled one
}

// UnsentParts returns the unsent parts of the tasks in a report. It omits the tasks of policies, which report
// their own shortages, and parts without any copy, which make their share Incomplete.
func UnsentParts(inv *inventory.Inventory, sender inventory.Report) (unsent []UnsentPart) {
	for _, t := range sender.Tasks {
		sent, exists := inv.Copy(t.Route())
		if t.Phase != task.Active || t.Policy != "" || !exists {
			continue
		}
		parts := t.Parts
		if t.Kind == lifecycle.Relay {
			relayed, _ := inv.IntactCopyIn(t.Share.Appliance, t.Pool, t.Share.Subvolume)
			parts = relayed.Parts
		}
		for _, part := range parts {
			if _, isThere := inv.IntactCopyIn(t.Target, sent.ID.Pool, part.Share); isThere {
				continue
			}
			if found, isUnsent := judgeAbsentPart(inv, t, part, sender.Tasks); isUnsent {
				unsent = append(unsent, found)
			}
		}
	}
	return unsent
}

func judgeAbsentPart(inv *inventory.Inventory, t inventory.Task, part inventory.Part, tasks []inventory.Task) (UnsentPart, bool) {
	name := t.ShareName + "/" + part.Path
	found := UnsentPart{Task: t, Path: part.Path, Address: t.PoolName + ":" + name}
	if t.Kind == lifecycle.Relay {
		replica, exists := inv.IntactCopyIn(t.Share.Appliance, t.Pool, part.Share)
		if !exists || inv.Excludes(replica.ID.Source, part.Share) {
			return UnsentPart{}, false
		}
		found.Address = replica.Address
		name = string(replica.ID.Key) + t.ShareName[max(strings.LastIndexByte(t.ShareName, '@'), 0):]
	}
	i := slices.IndexFunc(tasks, func(other inventory.Task) bool {
		sameWay := other.Pool == t.Pool && other.Target == t.Target && other.TargetPool == t.TargetPool
		isOfPart := other.Share.Subvolume == part.Share || other.ShareName == name // its next run finds a replaced subvolume
		return sameWay && isOfPart && other.Phase != task.Archived
	})
	if i < 0 {
		return found, true
	}
	found.Disabled = tasks[i].Name
	return found, tasks[i].Phase == task.Disabled
}
