package browse

import (
	"path"

	"btrmesh/btrfs/filetree"
	"btrmesh/internal/shell"
)

// A restored file is a new inode. If it moves before the next snapshot, only the receipt of its restore has it under its old name.

// restoredNames returns the paths that missing files have among the arrivals, if they were restored and then moved.
func (h *history) restoredNames(files, arrived []sighting) map[string]string {
	if h.share.Dir == "" || len(files) == 0 || len(arrived) == 0 {
		return nil
	}
	livePath := func(s sighting) string { return shell.EscapePath(path.Join(h.share.Dir, s.Entry.Path)) }
	missing := map[string]sighting{}
	for _, s := range files {
		missing[livePath(s)] = s
	}
	restored := map[filetree.Created][]sighting{} // by the inode, without a path
	looks := map[fileLook]bool{}
	for _, c := range h.browser.createdAt(missing) {
		s := missing[c.Path]
		c.Path = ""
		restored[c] = append(restored[c], s)
		looks[lookOf(s.Match)] = true
	}
	names := map[string]string{}
	for _, to := range arrived {
		if !looks[lookOf(to.Match)] {
			continue
		}
		_ = h.browser.visitPresent(livePath(to), func(_ destination, now filetree.Present) error { // an error is no proof
			for _, from := range restored[now.Created] {
				if lookOf(from.Match) == lookOf(to.Match) {
					names[from.Entry.Path] = to.Entry.Path
				}
			}
			return nil
		})
	}
	return names
}

// createdAt returns the entries that restores have created at some absolute, escaped paths, as far as their receipts can be read.
func (b *Browser) createdAt(paths map[string]sighting) (created []filetree.Created) {
	receipts, _ := b.Receipts.All()
	for _, r := range receipts {
		for e, err := range r.Entries() {
			if _, isWanted := paths[e.Path]; isWanted && err == nil {
				created = append(created, e.Created)
			}
		}
	}
	return created
}
