package browse

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/phrase"
)

// unreadable returns the files in a selected directory that its snapshot lacks because the source could not read them.
func (s selection) unreadable() []string {
	if !s.root.Entry.IsDir() || s.each != nil {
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
	if !h.isUnreadableNow() {
		return 0
	}
	return max(0, slices.IndexFunc(all, func(s sighting) bool { return s.snapshot.isCopied() }))
}

// isUnreadableNow reports whether the newest snapshot in a place lacks the requested file because its source could not read it.
func (h *history) isUnreadableNow() bool {
	i := slices.IndexFunc(h.snapshots, (*snapshot).isCopied)
	if i < 0 {
		return false
	}
	newest := h.snapshots[i]
	place := newest.holders[slices.IndexFunc(newest.holders, (*holder).isPlace)]
	name, isInside := place.shift.toStore(h.path)
	return isInside && slices.Contains(btrfs.GapPaths(place.copies[newest.origin].Provenance.Gaps), name)
}

func (h *holder) isPlace() bool { return !h.Takes }

func (s *snapshot) isCopied() bool { return slices.ContainsFunc(s.holders, (*holder).isPlace) }
