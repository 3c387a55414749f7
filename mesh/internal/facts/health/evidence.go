package health

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/state/task"
)

// ConfirmedElsewhere reports whether, at or after the given time, a share was seen by its source, or an intact
// copy of it by its holder. That copy must not be among doomed, and must cover each of them.
func ConfirmedElsewhere(inv *inventory.Inventory, share btrfs.UUID, doomed []inventory.Copy, since time.Time) bool {
	return ConfirmedBy(inv, share, since, func(c inventory.Copy) bool {
		return !slices.ContainsFunc(doomed, func(d inventory.Copy) bool {
			mayLackWork := d.Share == share && !inv.Covers(c, inv.Position(d))
			return d.ID == c.ID || mayLackWork
		})
	})
}

// ConfirmedBy is like ConfirmedElsewhere, but an intact copy counts only if counts accepts it.
func ConfirmedBy(inv *inventory.Inventory, share btrfs.UUID, since time.Time, counts func(inventory.Copy) bool) bool {
	for _, c := range inv.CopiesOf(share) {
		usable := c.State == inventory.Promoted || (c.State == inventory.Intact && counts(c))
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
