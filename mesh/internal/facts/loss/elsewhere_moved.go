package loss

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/mesh/internal/facts/inventory"
)

// HasHeir reports whether a share that has left its appliance in the given state is known to be in use as another subvolume,
// or to continue in a copy of one. id is that of the share.
func (s Survey) HasHeir(id btrfs.UUID, state model.Position) bool {
	isHeir := func(t inventory.Task) bool {
		isOtherVersion := t.Kind.OfShare() && t.ID == id && !id.IsZero() && t.Share.Subvolume != state.Subvolume
		return isOtherVersion && t.IsLive() && s.sees(t)
	}
	return slices.ContainsFunc(s.inv.Tasks(), isHeir) || len(s.successors(state)) > 0
}
