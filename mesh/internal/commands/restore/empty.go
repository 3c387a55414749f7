package restore

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/ignore"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
)

// ContentOf returns the content of the chosen snapshots of a share and all its parts.
func ContentOf(subvolumes []nesting.Part) model.Content {
	all := model.CopiedSubvolume{Remainder: ignore.NoFiles}
	found := map[btrfs.UUID]model.CopiedSubvolume{}
	for _, part := range subvolumes {
		if part.State == nesting.Found {
			found[part.Snapshot.Origin] = model.CopiedSubvolume{Remainder: part.Snapshot.Provenance.Remainder}
		}
		if part.State == nesting.Found || part.State == nesting.Missing {
			all.Parts = append(all.Parts, part.Snapshot.Origin)
		}
	}
	return model.ContentOf(all, func(origin btrfs.UUID) (model.CopiedSubvolume, bool) {
		copied, isFound := found[origin]
		return copied, isFound
	})
}

// passOverEmpty replaces the newest snapshot by the last one with files, if its patterns have left none. A test must fail instead.
func (o *Order) passOverEmpty(newest Choice, history []model.Snapshot) Choice {
	if newest.Named || o.Purpose == ForTest || ContentOf(newest.subvolumes()) != model.Emptied {
		return newest
	}
	for _, s := range slices.Backward(history) {
		if !s.IsIntact() || s.Provenance.Unfinished {
			continue
		}
		if earlier := o.complete(Choice{Root: s, Named: true, empty: newest.Root.Name}); ContentOf(earlier.subvolumes()) == model.HoldsFiles {
			return earlier
		}
	}
	return newest
}
