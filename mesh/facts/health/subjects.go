package health

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
)

// subjectSet collects shares in the order in which they are found.
type subjectSet struct {
	list  []Protection
	index map[*sharetree.Share]int
}

// add returns the entry of a share. The pointer is valid until the next call.
func (s *subjectSet) add(share *sharetree.Share) *Protection {
	i, ok := s.index[share]
	if !ok {
		i = len(s.list)
		s.index[share] = i
		s.list = append(s.list, Protection{Node: share, Share: share.ShareID, PoolName: share.PoolName, Name: share.Name})
	}
	return &s.list[i]
}

// subjects lists the shares to assess: those with a running task or a policy, those made by
// a promotion, and those known only from a replica that no task accounts for.
func subjects(tree *sharetree.Tree) []Protection {
	inv := tree.Inventory
	set := subjectSet{index: map[*sharetree.Share]int{}}
	hasTask, hasRunningTask := map[btrfs.UUID]bool{}, map[btrfs.UUID]bool{}
	tasks := seq.Filter(inv.Tasks(), func(t inventory.Task) bool { return t.Kind == lifecycle.Replicate })
	for _, t := range tasks {
		hasTask[t.Share.Subvolume] = true
		if t.Phase.Runs() {
			hasRunningTask[t.Share.Subvolume] = true
		}
	}
	for _, t := range tasks {
		needsAttention := t.Drift == inventory.Diverged || t.Drift == inventory.Reverting
		if t.Phase.Runs() || (needsAttention && (!hasRunningTask[t.Share.Subvolume] || tree.ShareOf(t).HasMoved())) {
			p := set.add(tree.ShareOf(t))
			p.Tasks = append(p.Tasks, t)
		}
	}

	for _, s := range tree.Shares() {
		if s.Goal.Share != (inventory.ShareID{}) {
			set.add(s).Goal = s.Goal
		}
	}
	for _, c := range inv.Copies() {
		_, hasWriter := inv.Writer(c.Route())
		if hasWriter && c.State != inventory.Promoted {
			continue
		}
		promotions := seq.Filter(inv.CopiesOf(c.Share), func(other inventory.Copy) bool {
			return other.State == inventory.Promoted && other.ID != c.ID
		})
		switch {
		case c.State == inventory.Promoted:
			s := tree.PromotedFrom(c)
			if s == nil { // its tasks have moved on to a successor
				continue
			}
			isSent := slices.ContainsFunc(s.Tasks, func(t inventory.Task) bool { return t.Kind == lifecycle.Replicate })
			if hasRunningTask[s.Subvolume] || (!isSent && !isExcludedPart(inv, s)) {
				p := set.add(s)
				p.PromotedFrom, p.Rivals = &c, promotions
			}
		case c.Archived: // it was not assessed before its source was replaced either
		case inv.LeftWithShare(c.ID.Source, c):
		case !hasTask[c.Share] && len(promotions) == 0 && !c.ID.Source.IsZero():
			set.add(tree.SourceOf(c))
		}
	}
	return withoutReplaced(inv, set.list)
}

// withoutReplaced drops the shares for which another in the list stands in, so that no share counts twice. One that may be
// in use, or has work of its own, stays.
func withoutReplaced(inv *inventory.Inventory, list []Protection) []Protection {
	replaced := map[btrfs.UUID]bool{}
	for _, p := range list {
		if p.PromotedFrom != nil {
			replaced[p.PromotedFrom.Share] = true
		}
	}
	return slices.DeleteFunc(list, func(p Protection) bool {
		if !replaced[p.Share.Subvolume] || p.PromotedFrom != nil || len(p.Tasks) == 0 {
			return false
		}
		source, _ := inv.Member(p.Share.Appliance)
		hasDrifted := slices.ContainsFunc(p.Tasks, func(t inventory.Task) bool { return t.Drift != "" })
		return !hasDrifted && (p.Node.HasMoved() || !source.Online)
	})
}

// isExcludedPart reports whether the policy of a share around part leaves it out.
func isExcludedPart(inv *inventory.Inventory, part *sharetree.Share) bool {
	holder, _ := inv.Member(part.Appliance)
	leavesOut := func(t inventory.Task) bool { return t.Phase.Runs() && holder.LeavesOut(t, part.Name) }
	return slices.ContainsFunc(part.Around(), func(outer *sharetree.Share) bool { return slices.ContainsFunc(outer.Tasks, leavesOut) })
}
