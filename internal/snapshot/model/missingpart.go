package model

import (
	"slices"

	"btrmesh/btrfs"
)

// Files move from a share into its parts, as when a folder becomes a subvolume. A snapshot whose part has no copy
// therefore does not replace the snapshots before it. The rule needs only the lists of parts, so it also covers a
// conversion by hand.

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
// retained snapshot lacks. It includes a snapshot that was restored without that part, and the last one with a converted
// part that was deleted before its first copy, because no later one shows the loss. history is as for AbandonedTips.
func KeptForMissingParts(history []Snapshot, isRetained func(index int) bool, has HasPart) (kept []int) {
	isSettled := map[btrfs.UUID]bool{} // by a later snapshot
	for i, s := range slices.Backward(history) {
		hasNext := i < len(history)-1
		wasRestored := hasNext && history[i+1].takesOverFrom(s)
		for _, part := range s.Provenance.Parts {
			wasDeleted := hasNext && s.hasUncopiedFolder(part, has) && history[i+1].isWithout(part)
			isLastTrace := wasRestored || wasDeleted
			if !isLastTrace && !isRetained(i) {
				continue
			}
			isOpen := wasRestored || part.Share.IsZero() || !isSettled[part.Share]
			isSettled[part.Share] = true
			if !isOpen || !part.IsWanted() || has(part) {
				continue
			}
			switch last := LastBeforeMissing(history[:i+1], part, has); {
			case last < 0:
			case isLastTrace:
				kept = append(kept, last, i)
			default:
				kept = append(kept, last)
			}
		}
	}
	slices.Sort(kept)
	return slices.Compact(kept)
}

// hasUncopiedFolder reports whether a part of s is known to have been a folder, and has no copy of any age. Other parts may
// be scratch subvolumes, each of which would hold snapshots for ever.
func (s Snapshot) hasUncopiedFolder(part Part, has HasPart) bool {
	return slices.Contains(s.Provenance.Converted, part.Path) && !has(Part{Share: part.Share})
}

// isWithout reports whether the share is known to have lacked a part at the time of s.
func (s Snapshot) isWithout(part Part) bool {
	return s.Provenance.ListsParts && !slices.ContainsFunc(s.Provenance.Parts, func(p Part) bool { return p.Share == part.Share })
}

// takesOverFrom reports whether s is of another subvolume than previous, and knows no later state of that one.
func (s Snapshot) takesOverFrom(previous Snapshot) bool {
	isLater := func(fork Fork) bool { return fork.Share == previous.Share && fork.end() > previous.Provenance.Sequence }
	return s.Share != previous.Share && !slices.ContainsFunc(s.Provenance.Forks, isLater)
}
