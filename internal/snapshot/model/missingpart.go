package model

import (
	"slices"

	"btrmesh/btrfs"
)

// Files move from a share into its parts, as when a folder becomes a subvolume. A snapshot whose part has no copy
// therefore does not replace the snapshots before it. The rule needs only the lists of parts, so it also covers a
// conversion by hand. It ends with the last retained snapshot that lists the part, which may be a scratch subvolume.

// HasPart reports whether a copy of a part is available.
type HasPart func(Part) bool

// IsWanted reports whether a restore would use a copy of p.
func (p Part) IsWanted() bool { return !p.Excluded || p.Paused }

// LastBeforeMissing returns the index of the last intact snapshot from before a part went missing, or -1. history is
// ordered oldest first, and ends with the snapshot that lacks the part.
func LastBeforeMissing(history []Snapshot, missing Part, has HasPart) int {
	for i, s := range slices.Backward(history) {
		lacksIt := slices.ContainsFunc(s.Provenance.Parts, func(p Part) bool {
			return (p.Share == missing.Share || p.Path == missing.Path) && !has(p)
		})
		if !lacksIt && s.IsIntact() && s.IsOfSameShare(history[len(history)-1]) {
			return i
		}
	}
	return -1
}

// KeptForMissingParts returns the indexes of the snapshots that may have the last copy of the files of a part which a
// retained snapshot lacks. It includes a snapshot that was restored without that part, because no later one shows the
// loss. history is as for AbandonedTips.
func KeptForMissingParts(history []Snapshot, isRetained func(index int) bool, has HasPart) (kept []int) {
	isSettled := map[btrfs.UUID]bool{} // by a later snapshot
	for i, s := range slices.Backward(history) {
		hasNext := i < len(history)-1
		wasRestored := hasNext && history[i+1].takesOverFrom(s)
		for _, part := range s.Provenance.Parts {
			if !wasRestored && !isRetained(i) {
				continue
			}
			isOpen := wasRestored || part.Share.IsZero() || !isSettled[part.Share]
			isSettled[part.Share] = true
			if !isOpen || !part.IsWanted() || has(part) {
				continue
			}
			switch last := LastBeforeMissing(history[:i+1], part, has); {
			case last < 0:
			case wasRestored:
				kept = append(kept, last, i)
			default:
				kept = append(kept, last)
			}
		}
	}
	slices.Sort(kept)
	return slices.Compact(kept)
}

// takesOverFrom reports whether s is of another subvolume than previous, and knows no later state of that one.
func (s Snapshot) takesOverFrom(previous Snapshot) bool {
	isLater := func(fork Fork) bool { return fork.Share == previous.Share && fork.end() > previous.Provenance.Sequence }
	return s.Share != previous.Share && !slices.ContainsFunc(s.Provenance.Forks, isLater)
}
