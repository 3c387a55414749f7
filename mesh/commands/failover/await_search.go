package failover

import (
	"btrmesh/btrfs"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/mesh/facts/sharetree"
)

// searchMarks has the furthest point that the source's search for open files has reached in each subvolume. A search that
// keeps failing at the same file therefore counts as progress only once.
type searchMarks map[btrfs.UUID]openfiles.Checked

// advance notes the searches of senders, and reports whether one has got further than before.
func (marks searchMarks) advance(senders []sharetree.Link) (hasAdvanced bool) {
	for _, l := range senders {
		if l.Searched > marks[l.From.Subvolume] {
			marks[l.From.Subvolume] = l.Searched
			hasAdvanced = true
		}
	}
	return hasAdvanced
}

func isSearching(l sharetree.Link) bool { return l.Searched > 0 }
