package browse

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/phrase"
)

// unreadable returns the files in a selected directory that its snapshot lacks because the source could not read them.
func (s selection) unreadable() []string {
	if !s.root.Entry.IsDir() {
		return nil
	}
	var files []string
	for _, file := range btrfs.GapPaths(s.root.holder.copies[s.root.Snapshot].Provenance.Gaps) {
		name, isInside := s.root.holder.shift.fromStore(file)
		if isInside && nesting.Contains(s.history.path, name) {
			files = append(files, name)
		}
	}
	return s.escape(files)
}

func (t *tree) warnOfUnreadable(s selection) {
	if files := s.unreadable(); len(files) > 0 {
		t.warnings = append(t.warnings, phrase.Sprintf(
			"snapshot %s lacks %s, which its source could not read; restore such a file by its own name to get its last good version",
			phrase.Snapshot(s.root.snapshot.name), btrfs.Some(files)))
	}
}

// lastGood returns the index in all of the newest version that a place has, if the places lack the requested file because it is
// unreadable. Snapshots that only the source has may contain the unreadable version. Otherwise it returns 0.
func (h *history) lastGood(all []sighting) int {
	isPlace := func(at *holder) bool { return !at.Takes }
	isCopied := func(s *snapshot) bool { return slices.ContainsFunc(s.holders, isPlace) }
	i := slices.IndexFunc(h.snapshots, isCopied)
	if i < 0 {
		return 0
	}
	newest := h.snapshots[i]
	place := newest.holders[slices.IndexFunc(newest.holders, isPlace)]
	name, isInside := place.shift.toStore(h.path)
	if !isInside || !slices.Contains(btrfs.GapPaths(place.copies[newest.origin].Provenance.Gaps), name) {
		return 0
	}
	return max(0, slices.IndexFunc(all, func(s sighting) bool { return isCopied(s.snapshot) }))
}
