package restore

import (
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
)

// passOverEmpty replaces the newest snapshot by the last one with files, if its patterns have left none. A test must fail instead.
func (o *Order) passOverEmpty(newest Choice, history []model.Snapshot) Choice {
	if newest.Named || o.Purpose == ForTest || nesting.ContentOf(newest.Subvolumes()) != model.Emptied {
		return newest
	}
	for _, s := range slices.Backward(history) {
		if !s.IsIntact() || s.Provenance.Unfinished {
			continue
		}
		earlier := o.complete(Choice{Root: s, Named: true, empty: newest.Root.Name})
		if nesting.ContentOf(earlier.Subvolumes()) == model.HoldsFiles {
			return earlier
		}
	}
	return newest
}
