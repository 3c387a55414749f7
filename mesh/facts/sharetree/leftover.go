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

func (s *Share) hasGoneHome() bool { return !s.Home.IsZero() && s.Role == shares.HandedOver }

// Leftovers returns the whole shares of an appliance that have left for good, and are live on another. Some may have been
// deleted. A share that waits for its failback is not among them.
func (tree *Tree) Leftovers(on certs.ID) []*Share {
	return Outermost(seq.Filter(tree.On(on), func(s *Share) bool {
		isPartOfLiveShare := s.Parent != nil && !s.Parent.HasMoved()
		return (s.hasGoneHome() || s.Role == shares.Copy) && !isPartOfLiveShare && s.LiveTwin() != nil
	}))
}

// HeirOfCarrier returns the share that has taken back the work of the stand-in that wrote c, or nil. That share is in use.
// c has either carried the work to it, or has protected the stand-in on a third appliance.
func (tree *Tree) HeirOfCarrier(c inventory.Copy) *Share {
	writer, _ := tree.Writer(c.Route())
	if writer.Phase.Runs() || c.ID.Source == c.ID.Holder || c.ShareID.IsZero() {
		return nil
	}
	if standIn := tree.Find(writer.Share); standIn != nil && standIn.hasGoneHome() && standIn.Home != c.ID.Holder {
		if heir := standIn.LiveTwin(); heir != nil && heir.Appliance == standIn.Home {
			return heir
		}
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
