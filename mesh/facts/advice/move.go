package advice

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/facts/sharetree"
)

// ForMove returns the steps that end a move. Those commands that take several shares also advance the moves in with, which must go with m.
func (a Adviser) ForMove(m sharetree.Move, with ...sharetree.Move) hint.List {
	links := []sharetree.Link{m.Link}
	for _, other := range with {
		links = append(links, other.Link)
	}
	source := m.From.Appliance
	target := a.NameOf(m.Target)
	names := operands(sharetree.SharesOf(links)...)
	switch m.Stage {
	case sharetree.TakenOver:
		return a.waysToEnd(links)
	case sharetree.LiveTwice:
		return hint.List{
			a.on(source, step.UndoFailover(target, names...)).Remark("keeps the version on " + target),
			a.on(source, step.HandOver(target, names...)).Remark("keeps the version on " + a.NameOf(source)),
		}
	case sharetree.StillWritable:
		if m.LeadsHome() {
			return hint.List{a.on(source, step.UndoFailover(target, names...))}
		}
		return hint.List{a.on(source, step.Leave(target, names...))}
	default:
		return a.endHandover(m, names)
	}
}

// endHandover returns the steps that complete or undo the handover of m. names includes its share.
func (a Adviser) endHandover(m sharetree.Move, names []string) hint.List {
	undo := a.takeBack(m.Link).Intro("to undo it,")
	isAwaitedByFailback := m.Stage == sharetree.HandingOver && m.LeadsHome()
	switch {
	case isAwaitedByFailback, m.Stage == sharetree.HandedOver:
		return hint.List{a.takeOver(m.Link, names), undo}
	case m.Stage == sharetree.HandingOver:
		return hint.List{a.on(m.From.Appliance, step.HandOver(a.NameOf(m.Target), operands(m.From)...)), undo}
	default:
		return hint.List{undo}
	}
}

// takeBack returns the step that undoes the handovers of whole shares of one appliance.
func (a Adviser) takeBack(links ...sharetree.Link) hint.Hint {
	return a.on(links[0].From.Appliance, step.UndoHandover(operands(sharetree.SharesOf(links)...)...))
}

// takeOver returns the step that makes shares live on the target of l.
func (a Adviser) takeOver(l sharetree.Link, names []string) hint.Hint {
	source := a.NameOf(l.From.Appliance)
	if l.LeadsHome() {
		return a.on(l.Target, step.FailBack(source, names...))
	}
	return a.on(l.Target, step.FailOver(source, names...))
}

// AfterHandover returns the steps that follow the handover of whole shares along links with the same ends. isAll tells
// whether the owner gave --all. A share that the target has already taken over has no step left, and no undo.
func (a Adviser) AfterHandover(links []sharetree.Link, isAll bool) (steps hint.List) {
	links = seq.Filter(links, func(l sharetree.Link) bool {
		hasArrived := l.HasSentLast() && (l.IsTakenOver() || l.IsOutdated())
		return !hasArrived
	})
	if len(links) == 0 {
		return nil
	}
	for _, leadsHome := range []bool{true, false} {
		same := seq.Filter(links, func(l sharetree.Link) bool { return l.LeadsHome() == leadsHome })
		if len(same) == 0 {
			continue
		}
		first := same[0]
		names := operands(sharetree.SharesOf(same)...)
		if isAll {
			senders := first.From.Tree().AllToTakeOver(first.From.Appliance, first.Target, leadsHome)
			names = selection(sharetree.SharesOf(same), sharetree.SharesOf(senders))
		}
		steps = append(steps, a.takeOver(first, names).Intro("next,"))
	}
	return append(steps, a.takeBack(links...).Intro("to undo it"))
}

// HandOver returns the step that hands shares of one appliance to another. With preferAll, it names them only if it has to.
func (a Adviser) HandOver(shares []*sharetree.Share, target certs.ID, preferAll bool) hint.Hint {
	source := shares[0].Appliance
	names := operands(shares...)
	// The step names a share that was promoted by hand, because no failover has recorded its home.
	isUnrecorded := func(s *sharetree.Share) bool { return s.StandsInFor(target) && !s.HasRecordedHome() }
	if preferAll && !slices.ContainsFunc(shares, isUnrecorded) {
		names = selection(shares, shares[0].Tree().AllToHandOver(source, target))
	}
	return a.on(source, step.HandOver(a.NameOf(target), names...))
}
