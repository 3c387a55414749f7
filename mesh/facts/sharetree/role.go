package sharetree

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
)

// findHome returns the appliance for which s stands in, or zero. A failover records it. A promotion by hand does not, and
// shows only in the replica.
func (s *Share) findHome() certs.ID {
	if s.HasRecordedHome() {
		return RecordedHome(s.Tasks)
	}
	if s.PromotedFrom == nil || s.PromotedFrom.ID.Source == s.Appliance {
		return certs.ID{}
	}
	original, isReported := s.tree.Writer(s.PromotedFrom.Route())
	if original.Kind == lifecycle.Relay { // it never had the share
		return certs.ID{}
	}
	hasComeHome := original.StandIn || slices.ContainsFunc(s.Tasks, func(t inventory.Task) bool { return !t.TookOver.IsZero() })
	isExpectedBack := (isReported && !original.IsGivenUp()) || s.PromotedFrom.Inherited
	if hasComeHome || (len(s.Tasks) > 0 && !isExpectedBack) {
		return certs.ID{}
	}
	return s.PromotedFrom.ID.Source
}

// StandsInFor reports whether s came from an appliance in a failover. That stays true after it has gone back.
func (s *Share) StandsInFor(home certs.ID) bool { return !home.IsZero() && s.Home == home }

// HasRecordedHome reports whether the appliance of s has stored its Home.
func (s *Share) HasRecordedHome() bool { return !RecordedHome(s.Tasks).IsZero() }

// RecordedHome returns the appliance for which a share stands in according to its tasks, or zero.
func RecordedHome(tasks []inventory.Task) certs.ID {
	for _, t := range tasks {
		if t.StandIn {
			return t.Target
		}
	}
	return certs.ID{}
}

// StandIns returns the shares and parts on one appliance that stand in, or stood in, for another.
func (tree *Tree) StandIns(on, home certs.ID) []*Share {
	return seq.Filter(tree.shares, func(s *Share) bool { return s.Appliance == on && s.StandsInFor(home) })
}

func (s *Share) isLive() bool {
	return !slices.ContainsFunc(s.Tasks, func(t inventory.Task) bool { return t.Role != shares.Live })
}

// IsInUse reports whether s exists, and is the version that clients are meant to write to on its appliance.
func (s *Share) IsInUse() bool { return s.isLive() && !s.IsGone() }

// HasMoved reports whether s has left for another appliance.
func (s *Share) HasMoved() bool {
	return slices.ContainsFunc(s.Tasks, func(t inventory.Task) bool { return shares.HasMoved(t.Role) })
}

// IsHandedTo reports whether the handover of s to an appliance has begun.
func (s *Share) IsHandedTo(target certs.ID) bool {
	return slices.ContainsFunc(s.LinksTo(target), Link.IsInHandover)
}

// Original returns the link with which the home of s sent it, if the share there could be the live one again.
func (s *Share) Original() (Link, bool) {
	for _, l := range s.tree.LinksBetween(s.Home, s.Appliance) {
		isSame := l.ID == s.ID || l.ShareName == s.Name // the IDs differ if the failover used a snapshot without provenance
		if s.PromotedFrom != nil {
			isSame = l.Route() == s.PromotedFrom.Route()
		}
		if isSame && l.CanResume() {
			return l, true
		}
	}
	if s.PromotedFrom == nil || s.PromotedFrom.ID.Source == s.Home {
		return Link{}, false
	}
	for _, t := range s.tree.TasksOf(s.Home) { // it came through a relay
		if l, isShare := s.tree.LinkOf(t); isShare && l.ID == s.ID && l.CanResume() {
			return l, true
		}
	}
	return Link{}, false
}

// BringsBack reports whether c is the copy of a share that has taken over from one on the holder of c.
func (tree *Tree) BringsBack(c inventory.Copy) bool {
	source := tree.SourceOf(c)
	return slices.ContainsFunc(tree.left, func(l Link) bool {
		if l.From.Appliance != c.ID.Holder || l.Target != c.ID.Source {
			return false
		}
		return (l.ID == c.ShareID && !l.ID.IsZero()) || (source != nil && l.Heir() == source)
	})
}

// Host returns the share that continues the history of c, or nil. That is the share of its writer, unless a failover
// or failback has moved it beside c.
func (tree *Tree) Host(c inventory.Copy) *Share {
	for _, t := range slices.Backward(tree.TasksOf(c.ID.Holder)) {
		if s := tree.ShareOf(t); s != nil && t.Continues(c) {
			return s
		}
	}
	writer, _ := tree.Writer(c.Route())
	return tree.ShareOf(writer)
}
