package sharetree

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state/task"
)

// LiveTwin returns the share of another appliance that has the ID of s and is in use, or nil.
func (s *Share) LiveTwin() *Share {
	for _, other := range s.tree.shares {
		isTwin := other.ID == s.ID && !s.ID.IsZero() && other.Appliance != s.Appliance
		if isTwin && other.isCurrent() {
			return other
		}
	}
	return nil
}

// isCurrent reports whether s is copied and in use, and no failback has yet to replace its state.
func (s *Share) isCurrent() bool {
	return len(s.Tasks) > 0 && !s.IsArchived() && s.IsInUse() && !slices.ContainsFunc(s.Links(), Link.hasYielded)
}

// hasYielded reports whether the replica of l is promoted, and the share of l has not taken that state back.
func (l Link) hasYielded() bool {
	replica, _ := l.Replica()
	return l.Phase == task.TargetPromoted || (replica.State == inventory.Promoted && l.TookOver != replica.Promotion.Subvolume)
}

// Leftovers returns the whole shares of an appliance that have left for good, and are live on another. Some may have been
// deleted. A share that waits for its failback is not among them.
func (tree *Tree) Leftovers(on certs.ID) []*Share {
	return Outermost(seq.Filter(tree.On(on), func(s *Share) bool {
		hasGoneHome := !s.Home.IsZero() && s.Role == shares.HandedOver
		isPartOfLiveShare := s.Parent != nil && !s.Parent.HasMoved()
		return (hasGoneHome || s.Role == shares.Copy) && !isPartOfLiveShare && s.LiveTwin() != nil
	}))
}

// HeirOfCarrier returns the share to which c has carried the work of a stand-in back, or nil. That share is beside c, and in use.
func (tree *Tree) HeirOfCarrier(c inventory.Copy) *Share {
	if writer, _ := tree.Writer(c.Route()); writer.Phase.Runs() || c.ID.Source == c.ID.Holder || c.ShareID.IsZero() {
		return nil
	}
	for _, s := range tree.On(c.ID.Holder) {
		tookOver := slices.ContainsFunc(s.Tasks, func(t inventory.Task) bool { return !t.TookOver.IsZero() })
		hasComeFromIt := tookOver || (s.PromotedFrom != nil && s.PromotedFrom.ID == c.ID)
		if s.ID == c.ShareID && hasComeFromIt && s.Home.IsZero() && s.isCurrent() {
			return s
		}
	}
	return nil
}
