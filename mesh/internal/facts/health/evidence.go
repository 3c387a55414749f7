package health

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/loss"
)

// ConfirmedBy is [loss.Survey.Has] for the reports since the given time.
func ConfirmedBy(inv *inventory.Inventory, share btrfs.UUID, since time.Time, counts func(inventory.Copy) bool) bool {
	return loss.Elsewhere(inv, since).Has(share, counts)
}
