package browse

import (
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
