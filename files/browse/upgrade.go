package browse

import (
	"strings"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
)

// Members implements nesting.Library. The snapshots of earlier releases do not list their parts, so only names relate them.
func (l *library) Members(outer model.Snapshot) []nesting.Member {
	around := l.owners[outer.Origin].share
	var members []nesting.Member
	for _, s := range l.browser.Shares {
		at, inside := strings.CutPrefix(s.Path, around.Path+"/")
		if inside && s.Family == around.Family && filetree.ValidPath(at) {
			members = append(members, nesting.Member{Path: at, Current: true, History: func() []model.Snapshot { return l.shelfOf(s).merged }})
		}
	}
	return members
}

// hidesKey reports whether the key of a renamed replica, which is its address in earlier releases, now leads into another share.
func hidesKey(other, key, present string) bool {
	return nesting.Contains(other, key) && !nesting.Contains(other, present)
}
