package advice

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// Failback returns the remaining steps of a failback for shares of one appliance that stand in for home, or nil if it
// cannot hand them over. With preferAll, it names them only if it has to.
func (a Adviser) Failback(heirs []*sharetree.Share, home certs.ID, preferAll bool) (steps hint.List) {
	heirs = seq.Filter(heirs, func(s *sharetree.Share) bool {
		return s.CanBeHandedTo(home) && !slices.ContainsFunc(s.LinksTo(home), sharetree.Link.IsOutdated)
	})
	if len(heirs) == 0 {
		return nil
	}
	if slices.ContainsFunc(heirs, func(s *sharetree.Share) bool { return !s.IsHandedTo(home) }) {
		steps = append(steps, a.HandOver(heirs, home, preferAll))
	}
	standIn := heirs[0].Appliance
	names := operands(heirs...)
	if preferAll {
		names = selection(heirs, sharetree.SharesOf(heirs[0].Tree().AllToTakeOver(standIn, home, true)))
	}
	return append(steps, a.on(home, step.FailBack(a.NameOf(standIn), names...)))
}

// heirsOf returns the shares that have taken over from those of the links.
func heirsOf(links []sharetree.Link) (heirs []*sharetree.Share) {
	for _, l := range links {
		if heir := l.Heir(); heir != nil {
			heirs = append(heirs, heir)
		}
	}
	return heirs
}

// wholeStandIn returns the outermost share around s that stands in for the same appliance, which may be s itself.
func wholeStandIn(s *sharetree.Share) *sharetree.Share {
	for s.Parent != nil && s.Parent.StandsInFor(s.Home) {
		s = s.Parent
	}
	return s
}

// waysToEnd returns the three ends of a failover for shares that one appliance has taken over without a handover.
func (a Adviser) waysToEnd(links []sharetree.Link) hint.List {
	home := links[0].From.Appliance
	standIn := links[0].Target
	heirs := heirsOf(links)
	steps := a.Failback(heirs, home, false)
	switch {
	case len(steps) == 0: // the stand-in has not reported, or has a problem of its own
		return a.allOn(standIn, hint.Status)
	case steps[0].Is(hint.Failback):
		return steps
	}
	leave := a.on(home, step.Leave(a.NameOf(standIn), operands(sharetree.SharesOf(links)...)...)).Intro("or, to leave them there,")
	if slices.ContainsFunc(links, func(l sharetree.Link) bool { return !l.HeirHasCopy() }) {
		leave = leave.Remark("once they have a copy")
	}
	undo := a.on(standIn, step.UndoFailover(a.NameOf(home), operands(heirs...)...)).Intro("or, to keep using the shares here,")
	if home != a.Me {
		undo = undo.Intro("or, to undo the failover,")
		leave = leave.Intro("or, to make it permanent,")
	}
	return hint.List{steps[0].Intro("to fail back, first"), steps[1].Intro("then,"), undo, leave}
}

// isOnStandIn reports whether the newest work on the share of l is on its target, and has yet to come back.
func isOnStandIn(l sharetree.Link) bool {
	if l.LeadsHome() || l.ID.IsZero() {
		return false
	}
	heir := l.Heir()
	if heir == nil || !heir.StandsInFor(l.From.Appliance) || heir.IsGone() {
		return false
	}
	return heir.IsInUse() || (l.IsGone() && isHandedBack(heir) && heir.PromotedFrom != nil)
}

// isHandedBack reports whether a stand-in waits for its failback. s may be nil.
func isHandedBack(s *sharetree.Share) bool {
	return s != nil && slices.ContainsFunc(s.LinksTo(s.Home), func(back sharetree.Link) bool {
		return back.IsInHandover() && !back.IsTakenOver() && !back.IsOutdated()
	})
}

// linksAlong returns the links with the same ends as l that send its whole share, or the whole of one of the others.
func linksAlong(l sharetree.Link, others []*sharetree.Share) []sharetree.Link {
	isConcerned := map[*sharetree.Share]bool{l.From.Root(): true}
	for _, other := range others {
		isConcerned[other.Root()] = true
	}
	return seq.Filter(l.From.Tree().LinksBetween(l.From.Appliance, l.Target), func(other sharetree.Link) bool {
		return isConcerned[other.From.Root()] && !other.From.IsArchived()
	})
}

// fromStandIn returns the steps of a failback if the share of one of the links is on a stand-in, or nil. The steps include those
// of the other shares that are on the same one.
func (a Adviser) fromStandIn(links []sharetree.Link, others []*sharetree.Share) hint.List {
	i := slices.IndexFunc(links, isOnStandIn)
	if i < 0 {
		return nil
	}
	concerned := seq.Filter(linksAlong(links[i], others), isOnStandIn)
	return a.Failback(heirsOf(concerned), links[i].From.Appliance, true)
}

// ForTakenOver returns the steps of a failback for a share that lacks a copy because a stand-in uses it, or nil. The steps
// also move the shares in with, which have the same warning.
func (a Adviser) ForTakenOver(p health.Protection, with ...*sharetree.Share) hint.List {
	if p.Status != health.NoCopy {
		return nil
	}
	return a.fromStandIn(p.Node.Links(), with)
}

// insteadOfRestore returns the steps of a failback for a share that is gone from its home and in use on a stand-in, or nil. A restore
// would lack the work done there. The steps include the other shares in that state.
func (a Adviser) insteadOfRestore(links []sharetree.Link) hint.List {
	away := seq.Filter(links, func(l sharetree.Link) bool { return l.Drift == inventory.Deleted && isOnStandIn(l) })
	if len(away) == 0 {
		return nil
	}
	first := away[0]
	var alike []*sharetree.Share
	for _, other := range first.From.Tree().LinksBetween(first.From.Appliance, first.Target) {
		if other.IsGone() && other.Phase.Runs() == first.Phase.Runs() && isOnStandIn(other) {
			alike = append(alike, other.From)
		}
	}
	return a.fromStandIn(away, alike)
}

// forDiverged returns the steps for a share that has changed since its target took it over.
func (a Adviser) forDiverged(p health.Protection) hint.List {
	list := hint.TaskConflicts.For(p.MainTask().Name)
	return append(a.allOn(p.Share.Appliance, list), a.EndDivergence(p)...)
}

// EndDivergence returns the steps that follow a look at the changes of a diverged share. Those commands that take several
// shares also move the shares in with, which have the same warning.
func (a Adviser) EndDivergence(p health.Protection, with ...*sharetree.Share) hint.List {
	l := sharetree.Link{Task: p.MainTask(), From: p.Node}
	home := p.Share.Appliance
	if _, isMember := p.Node.Tree().Member(l.Target); l.AwaitsDecision() && !isMember {
		return hint.List{a.on(home, step.FailBack(a.NameOf(l.Target)).Remark("pins these changes first"))}
	}
	isOpen := func(l sharetree.Link) bool { return l.AwaitsDecision() && (l.IsTakenOver() || isHandedBack(l.Heir())) }
	if isOpen(l) && !p.Node.IsArchived() {
		return a.waysToEnd(seq.Filter(linksAlong(l, with), isOpen))
	}
	return hint.List{a.on(home, hint.TaskDisable.For(l.Name).Switch("--release")).Remark("once you have saved the changes")}
}

// undoDeleted returns the step that ends a failover if s is a deleted stand-in whose home is online, or nil. For a part, the
// share around it decides. The step includes the other shares in that state.
func (a Adviser) undoDeleted(s *sharetree.Share) hint.List {
	if !slices.ContainsFunc(s.Links(), func(l sharetree.Link) bool { return l.LeadsHome() && l.Drift == inventory.Deleted }) {
		return nil
	}
	open := seq.Filter(s.Tree().AllToUndo(s.Appliance, s.Home), func(other *sharetree.Share) bool { return !other.HasMoved() })
	wholeOf := func(part *sharetree.Share) *sharetree.Share {
		for slices.Contains(open, part.Parent) {
			part = part.Parent
		}
		return part
	}
	mayReturn := func(part *sharetree.Share) bool {
		_, isAtHome := wholeOf(part).Original()
		return isAtHome && wholeOf(part).IsGone()
	}
	if home, _ := s.Tree().Member(s.Home); !home.Online || !mayReturn(s) {
		return nil
	}
	var names []string
	if slices.ContainsFunc(open, func(other *sharetree.Share) bool { return !other.IsGone() }) {
		names = operands(append(seq.Filter(open, mayReturn), wholeOf(s))...)
	}
	return hint.List{a.on(s.Appliance, step.UndoFailover(a.NameOf(s.Home), names...)).Remark("if you deleted it to end the failover")}
}

// ForFailure returns the steps for a link whose runs fail or have stopped, if its share is part of a failover. A run knows only its
// own task, so the hints of its error come afterwards, and not at all if the steps are complete.
func (a Adviser) ForFailure(l sharetree.Link) (steps hint.List, areComplete bool) {
	if steps := a.insteadOfRestore([]sharetree.Link{l}); len(steps) > 0 {
		return steps, true
	}
	if whole, isTakenOver := l.TakenOverWith(); isTakenOver {
		return a.waysToEnd([]sharetree.Link{whole}), true
	}
	return a.undoDeleted(l.From), false
}

// ForPromoted returns the first step that brings back a share of this appliance whose copy c was promoted on another.
func (a Adviser) ForPromoted(tree *sharetree.Tree, c inventory.Copy) hint.Hint {
	heirs := seq.Filter(tree.StandIns(c.ID.Holder, a.Me), func(s *sharetree.Share) bool {
		return s == tree.PromotedFrom(c) || (s.ID == c.ShareID && !s.ID.IsZero())
	})
	for i := range heirs {
		heirs[i] = wholeStandIn(heirs[i])
	}
	if steps := a.Failback(heirs, a.Me, true); len(steps) > 0 {
		return steps[0]
	}
	return a.on(c.ID.Holder, hint.Status)
}
