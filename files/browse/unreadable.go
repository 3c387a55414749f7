package browse

import (
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/phrase"
)

// unreadable returns the files in a selected directory that its snapshot lacks because the source could not read them.
func (s selection) unreadable() (gaps btrfs.Gaps) {
	if !s.root.Entry.IsDir() || s.each != nil {
		return btrfs.Gaps{}
	}
	all := s.root.holder.copies[s.root.Snapshot].Provenance.Gaps
	var files []string
	for _, file := range btrfs.GapPaths(all) {
		name, isInside := s.root.holder.shift.fromStore(file)
		if isInside && nesting.Contains(s.history.path, name) {
			files = append(files, name)
		}
	}
	for _, file := range s.escape(files) {
		gaps.Named = append(gaps.Named, btrfs.Gap{Path: file})
	}
	if dir, isInside := s.root.holder.shift.toStore(s.history.path); isInside {
		all = all.In(dir)
	}
	gaps.Unnamed = all.Unnamed
	return gaps
}

func (t *tree) warnOfUnreadable(s selection) {
	if files := s.unreadable(); !files.IsEmpty() {
		t.warnings = append(t.warnings, phrase.Sprintf(
			"snapshot %s lacks %s, which its source could not read; restore such a file by its own name to get its last good version",
			phrase.Snapshot(s.root.snapshot.name), files.Some()))
	}
}

// lastGood returns the index in all of the newest version that a place has, if the places lack the requested file because it is
// unreadable. Snapshots that only the source has may contain the unreadable version. Otherwise it returns 0.
func (h *history) lastGood(all []sighting) int {
	copied := slices.IndexFunc(all, func(s sighting) bool { return s.snapshot.isCopied() })
	if copied < 0 || !h.mayBeUnreadable() {
		return 0
	}
	if newest := slices.IndexFunc(h.snapshots, (*snapshot).isCopied); all[copied].snapshot == h.snapshots[newest] {
		return 0 // the place has it after all
	}
	return copied
}

// mayBeUnreadable reports whether the newest snapshot in a place may lack the requested file because its source could not read it.
func (h *history) mayBeUnreadable() bool {
	i := slices.IndexFunc(h.snapshots, (*snapshot).isCopied)
	if i < 0 {
		return false
	}
	newest := h.snapshots[i]
	place := newest.holders[slices.IndexFunc(newest.holders, (*holder).isPlace)]
	name, isInside := place.shift.toStore(h.path)
	gaps := place.copies[newest.origin].Provenance.Gaps
	if !isInside || gaps.IsEmpty() {
		return false
	}
	isTop := func(folder btrfs.GapFolder) bool { return folder.Path == "." }
	return slices.Contains(btrfs.GapPaths(gaps), name) || slices.ContainsFunc(gaps.In(path.Dir(name)).Unnamed, isTop)
}

func (h *holder) isPlace() bool { return !h.Takes }

func (s *snapshot) isCopied() bool { return slices.ContainsFunc(s.holders, (*holder).isPlace) }
