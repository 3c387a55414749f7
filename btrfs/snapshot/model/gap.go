package model

import (
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/shell"
)

// GapsIn returns the paths of the unreadable files in a directory of the snapshot, relative to it and escaped as by
// shell.EscapePath. "" and "." are its top.
func (p Provenance) GapsIn(dir string) (paths []string) {
	for _, gap := range p.Gaps {
		if path.Clean(dir) == "." {
			paths = append(paths, gap.Path)
		} else if rel, isInside := strings.CutPrefix(gap.Path, shell.EscapePath(dir)+"/"); isInside {
			paths = append(paths, rel)
		}
	}
	return paths
}

// LastBeforeGaps returns the indexes of the snapshots with the last good versions of the files that retained snapshots lack
// as unreadable. history is that of one share, oldest first. A gap goes by its inode, so it follows a rename.
func LastBeforeGaps(history []Snapshot, isRetained func(index int) bool) (kept []int) {
	for i, s := range history {
		if len(s.Provenance.Gaps) == 0 || !isRetained(i) {
			continue
		}
		for _, gap := range s.Provenance.Gaps {
			kept = append(kept, lastWithout(gap, history[:i])...)
		}
	}
	slices.Sort(kept)
	return slices.Compact(kept)
}

// lastWithout returns the last snapshot that does not have a gap and, if that is damaged, also the last intact one.
func lastWithout(gap btrfs.Gap, history []Snapshot) (kept []int) {
	isSame := func(other btrfs.Gap) bool { return other.Inode == gap.Inode }
	for i, s := range slices.Backward(history) {
		if !s.IsUnmodified() || slices.ContainsFunc(s.Provenance.Gaps, isSame) {
			continue
		}
		if s.IsIntact() {
			return append(kept, i)
		}
		if kept == nil {
			kept = append(kept, i)
		}
	}
	return kept
}
