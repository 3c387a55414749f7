package sharetree

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state/task"
)

// Around returns the shares around s, innermost first. Each is followed by its namesakes, because the reports do not
// prove which of those has s.
func (s *Share) Around() []*Share {
	var around []*Share
	for outer := s.Parent; outer != nil; outer = outer.Parent {
		around = append(around, outer)
		around = append(around, seq.Filter(outer.node.Items, func(other *Share) bool { return other != outer })...)
	}
	return around
}

// Identity is equal for the versions of one share or part, such as a stand-in and its original. It is zero if unknown.
func (s *Share) Identity() btrfs.UUID { return cmp.Or(s.ID, s.Subvolume) }

// NamesAround maps the name of each part to the names of the shares around it.
func (tree *Tree) NamesAround() map[string][]string {
	names := map[string][]string{}
	for _, s := range tree.shares {
		for outer := s.Parent; outer != nil; outer = outer.Parent {
			if !slices.Contains(names[s.Name], outer.Name) {
				names[s.Name] = append(names[s.Name], outer.Name)
			}
		}
	}
	return names
}

// IsAtTop reports whether s has no parent in any listing of its pool, which saves reading one.
func IsAtTop(s btrfs.Share) bool { return !strings.Contains(s.Name, "/") }

// HasReturned reports whether the share of l stood in for its target, which has taken it back. The task then waits only
// for the next failover.
func (l Link) HasReturned() bool {
	if l.Phase != task.HandedOver || !l.LeadsHome() {
		return false
	}
	return l.IsOutdated() || slices.ContainsFunc(l.From.tree.On(l.Target), func(home *Share) bool {
		return home.Identity() == l.From.Identity() && home.IsInUse() && !home.IsArchived()
	})
}

// IsOutdated reports whether the share of l was handed back, and its home has since sent a state that continues it. The history
// proves that, whatever has become of the share at home.
func (l Link) IsOutdated() bool {
	if !l.HasSentLast() || !l.LeadsHome() {
		return false
	}
	tree := l.From.tree
	return slices.ContainsFunc(tree.TasksOf(l.Target), func(own inventory.Task) bool {
		if own.ID != l.ID || own.Target != l.From.Appliance {
			return false
		}
		sent, exists := tree.Copy(own.Route())
		return exists && model.Compare(tree.Position(sent), l.BasePosition).InTime() == model.Newer
	})
}
