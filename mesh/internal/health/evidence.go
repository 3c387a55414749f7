package health

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/state/task"
)

// ConfirmedElsewhere reports whether, at or after the given time, a share was seen
// by its source or an intact copy of it by its holder. It ignores the replica except.
func ConfirmedElsewhere(inv *inventory.Inventory, share btrfs.UUID, except inventory.ReplicaID, since time.Time) bool {
	for _, c := range inv.CopiesOf(share) {
		usable := c.State == inventory.Promoted || (c.State == inventory.Intact && c.ID != except)
		if usable && !c.Offline && !c.ObservedAt.Before(since) {
			return true
		}
	}
	for _, t := range inv.Tasks() {
		source, _ := inv.Member(t.Share.Appliance)
		exists := t.Drift == "" || t.Drift == inventory.Displaced || t.Drift == inventory.Diverged
		if t.Phase == task.Archived {
			exists = t.ShareExists
		}
		if t.Kind == lifecycle.Replicate && t.Share.Subvolume == share && exists && !source.At.Before(since) {
			return true
		}
	}
	return false
}
