package health

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
)

// IsAwayAsPlanned reports whether an appliance is off and nobody misses it yet: it only receives copies, all tasks to it
// let it sleep, and none of its disks is overdue.
func IsAwayAsPlanned(inv *inventory.Inventory, disks []Disk, appliance certs.ID) bool {
	isAwaited := false
	for _, t := range inv.Tasks() {
		sends := t.Share.Appliance == appliance && !t.Target.IsZero()
		receives := t.Target == appliance
		switch {
		case !t.Phase.Runs():
		case sends, receives && !inv.IsAsleep(t):
			return false
		case receives:
			isAwaited = true
		}
	}
	return isAwaited && !slices.ContainsFunc(disks, func(d Disk) bool { return d.Holder == appliance && d.Overdue })
}
