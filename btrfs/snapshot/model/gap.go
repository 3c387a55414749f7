package model

import (
	"slices"

	"btrmesh/btrfs"
)

// LastBeforeGaps returns the indexes of the snapshots with the last good versions of the files that retained snapshots lack
// as unreadable. history is that of one share, oldest first. A gap goes by its inode, so it follows a rename.
func LastBeforeGaps(history []Snapshot, isRetained func(index int) bool) (kept []int) {
	for i, s := range history {
		gaps := s.Provenance.Gaps
		if gaps.IsEmpty() || !isRetained(i) {
			continue
		}
		for _, gap := range gaps.Named {
			kept = append(kept, lastWith(history[:i], func(earlier btrfs.Gaps) presence { return namedFileIn(earlier, gaps, gap) })...)
		}
		if len(gaps.Unnamed) > 0 {
			kept = append(kept, lastWith(history[:i], func(earlier btrfs.Gaps) presence { return unnamedFilesIn(earlier, gaps) })...)
		}
	}
	slices.Sort(kept)
	return slices.Compact(kept)
}

// presence says whether an earlier snapshot has files that a later one lacks as unreadable.
type presence uint8

const (
	absent presence = iota
	perhapsPresent
	present
)

func namedFileIn(earlier, later btrfs.Gaps, file btrfs.Gap) presence {
	switch {
	case slices.ContainsFunc(earlier.Named, func(gap btrfs.Gap) bool { return gap.Inode == file.Inode }):
		return absent
	case len(earlier.Unnamed) == 0:
		return present
	case earlier.Digest == later.Digest:
		return absent
	}
	return perhapsPresent
}

func unnamedFilesIn(earlier, later btrfs.Gaps) presence {
	switch {
	case earlier.IsEmpty():
		return present
	case earlier.Digest == later.Digest:
		return absent
	}
	return perhapsPresent
}

// lastWith returns the last snapshot that has some files and, if that is damaged, also the last intact one. Of the later ones that
// may have the files, it returns the same for each set of gaps.
func lastWith(history []Snapshot, filesIn func(btrfs.Gaps) presence) (kept []int) {
	hasIntact := map[string]bool{} // has an entry for each set of gaps that is kept; "" stands for all that have the files
	for i, s := range slices.Backward(history) {
		found := filesIn(s.Provenance.Gaps)
		if !s.IsUnmodified() || found == absent {
			continue
		}
		if found == present && s.IsIntact() {
			return append(kept, i)
		}
		set := ""
		if found == perhapsPresent {
			set = s.Provenance.Gaps.Digest
		}
		if isDone, isKept := hasIntact[set]; !isKept || (s.IsIntact() && !isDone) {
			kept = append(kept, i)
			hasIntact[set] = s.IsIntact()
		}
	}
	return kept
}
