package restore

import (
	"slices"

	"btrmesh/internal/snapshot/ignore"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
)

// LeaveNothing reports whether the patterns of a copy leave no file in any of its subvolumes.
func LeaveNothing(subvolumes []nesting.Part) bool {
	var remainders []ignore.Remainder
	for _, part := range subvolumes {
		if part.State == nesting.Found {
			remainders = append(remainders, part.Snapshot.Provenance.Remainder)
		}
	}
	return ignore.LeavesNothing(remainders)
}

// passOverEmpty replaces the newest snapshot by the last one with files, if its patterns have left none. A test must fail instead.
func (o *Order) passOverEmpty(newest Choice, history []model.Snapshot) Choice {
	if newest.Named || o.Purpose == ForTest || !LeaveNothing(newest.subvolumes()) {
		return newest
	}
	for _, s := range slices.Backward(history) {
		if !s.IsIntact() || s.Provenance.Unfinished {
			continue
		}
		if earlier := o.complete(Choice{Root: s, Named: true, empty: newest.Root.Name}); !LeaveNothing(earlier.subvolumes()) {
			return earlier
		}
	}
	return newest
}
