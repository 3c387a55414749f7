package recovery

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// arrange leaves in p the shares that the owner has named, in that order. Those for which the pool has no room come
// last, so that they do not crowd out the others.
func (p *recoveryPlan) arrange(tasks []state.Task) error {
	names := p.options.Shares
	for _, name := range names {
		if err := p.checkName(name, tasks); err != nil {
			return err
		}
	}
	named := sharetree.OfNames(names)
	rank := func(s *lostShare) int {
		around := named.At(s.name).Around()
		return slices.IndexFunc(names, func(name string) bool { return name == s.name || slices.Contains(around, name) })
	}
	if len(names) > 0 {
		p.postponed = seq.Filter(p.shares, func(s *lostShare) bool { return rank(s) < 0 })
		p.shares = seq.Filter(p.shares, p.isNamed)
		slices.SortStableFunc(p.shares, func(a, b *lostShare) int { return cmp.Compare(rank(a), rank(b)) })
	}
	var fitting, oversized []*lostShare
	used := map[string]int64{} // by pool
	for _, s := range p.shares {
		space := cmp.Or(s.planned.Plan.Space...)
		space.Need += used[space.Pool]
		if space.Fits() && !s.isPartOfAny(oversized) {
			used[space.Pool] = space.Need
			fitting = append(fitting, s)
		} else {
			oversized = append(oversized, s)
		}
		for _, notice := range s.notices {
			p.note(notice)
		}
	}
	p.shares = slices.Concat(fitting, oversized)
	if len(oversized) > 0 {
		p.note(finding.Of(finding.NoRoom{Shares: outlineOf(oversized).RootNames()}))
	}
	if len(p.postponed) > 0 {
		p.note(finding.Of(finding.Postponed{Shares: outlineOf(p.postponed).RootNames()}))
	}
	return nil
}

// lacksRoomFor reports whether arrange has found no room for s.
func (p *recoveryPlan) lacksRoomFor(s *lostShare) bool {
	return slices.ContainsFunc(p.notices, func(n finding.Notice) bool {
		room, _ := n.Finding.(finding.NoRoom)
		return slices.Contains(room.Shares, s.name)
	})
}

// isNamed reports whether the owner has named s or the share around it.
func (p *recoveryPlan) isNamed(s *lostShare) bool {
	return sharetree.OfNames(p.options.Shares).At(s.name).IsCovered()
}

// outlineOf arranges lost shares. Their pools may not have been chosen yet, so those do not count.
func outlineOf(all []*lostShare) sharetree.PoolOutline[*lostShare] {
	return sharetree.InPool(all, func(s *lostShare) string { return s.name })
}

func (s *lostShare) isPartOfAny(others []*lostShare) bool {
	return outlineOf(others).At(s.name).Parent() != nil
}

// checkName fails unless a name is that of a whole lost share, or of one that is known here already.
func (p *recoveryPlan) checkName(name string, tasks []state.Task) error {
	for _, s := range outlineOf(p.shares).At(name).Around() {
		if s.present.IsZero() {
			return problem.Usage("%s lies inside %s, and comes back with it.", name, s.name).
				Hint(step.Recover(s.name))
		}
	}
	isLost := slices.ContainsFunc(p.shares, func(s *lostShare) bool { return s.name == name })
	isLeftOut := slices.ContainsFunc(p.notices, func(n finding.Notice) bool { return n.Share == name })
	if isLost || isLeftOut || slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Share == name }) {
		return nil
	}
	e := problem.Errorf(problem.CodeShareNotFound, "no copy of a share called %.80q was found.", name)
	if len(p.shares) > 0 {
		e = e.Fact("these can be recovered: %s", btrfs.Some(outlineOf(p.shares).RootNames()))
	}
	return restore.WithGaps(e, p.gaps)
}
