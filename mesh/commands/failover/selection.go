package failover

import (
	"cmp"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// These pure functions decide which shares each command moves.

func byName(a, b *sharetree.Share) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.PoolName, b.PoolName))
}

// named returns the shares that have the name of a target. All but one of them have been deleted.
func named(among []*sharetree.Share, target revert.Target) []*sharetree.Share {
	return seq.Filter(among, func(s *sharetree.Share) bool { return s.Pool == target.Pool && s.Name == target.Share })
}

// toHandOver returns the shares and parts that a handover selects, sorted.
func toHandOver(tree *sharetree.Tree, me certs.ID, req HandoverRequest) ([]*sharetree.Share, error) {
	var wanted []*sharetree.Share
	if len(req.Shares) == 0 {
		wanted = tree.AllToHandOver(me, req.Target.ID)
	}
	for _, target := range req.Shares {
		namesakes := named(tree.On(me), target)
		movable := seq.Filter(namesakes, func(s *sharetree.Share) bool { return s.CanBeHandedTo(req.Target.ID) })
		if len(movable) == 0 {
			return nil, errNotReplicated(target, namesakes, req.Target.Name)
		}
		wanted = append(wanted, movable...)
	}
	for _, s := range wanted {
		if _, isSent := s.HandoverLink(req.Target.ID, req.Pool); req.Pool != "" && !isSent {
			return nil, errNotReplicated(revert.Target{Share: s.Name}, nil, req.Target.Name+":"+req.Pool)
		}
	}
	if len(wanted) == 0 {
		return nil, problem.Errorf(problem.CodeTaskNotFound, "no share is replicated to %s.", req.Target.Name).Hint(hint.Status)
	}
	slices.SortStableFunc(wanted, func(a, b *sharetree.Share) int { return cmp.Or(byName(a, b), seq.TrueFirst(b.IsGone(), a.IsGone())) })
	return slices.CompactFunc(wanted, func(a, b *sharetree.Share) bool { return byName(a, b) == 0 }), nil
}

// errNotReplicated explains why none of the shares with a name has a task that could hand it over.
func errNotReplicated(share revert.Target, namesakes []*sharetree.Share, target string) error {
	e := problem.Errorf(problem.CodeTaskNotFound, "%s is not replicated to %s.", share.Share, target)
	for _, s := range namesakes {
		switch {
		case slices.ContainsFunc(s.Tasks, func(t inventory.Task) bool { return t.Drift == inventory.Deleted }):
			return e.Fact("the share was deleted").Hint(hint.Status)
		case s.HasMoved() && !s.IsGone() && !s.IsArchived():
			return e.Fact("another appliance has taken it over").Hint(hint.Status)
		}
	}
	return e.Hint(hint.Protect.For(share.Share).With("--to", target))
}

// sendersOf returns the links along which the requested shares and their parts come to this appliance.
func sendersOf(tree *sharetree.Tree, me certs.ID, req TakeoverRequest) []sharetree.Link {
	unnamed := tree.AllToTakeOver(req.Source.ID, me, req.Back)
	if len(req.Shares) == 0 {
		return unnamed
	}
	var wanted []*sharetree.Share
	for _, name := range req.Shares {
		wanted = append(wanted, preferring(sharetree.Select(tree.On(req.Source.ID), name), func(s *sharetree.Share) bool {
			return slices.ContainsFunc(unnamed, func(l sharetree.Link) bool { return l.From == s })
		})...)
	}
	return seq.Filter(tree.AllToTakeOver(req.Source.ID, me, false), func(l sharetree.Link) bool {
		return slices.ContainsFunc(wanted, func(s *sharetree.Share) bool { return s.Contains(l.From) })
	})
}

// preferring returns the namesakes that the command would select without names, or all if it would select none.
func preferring[T any](namesakes []T, isSelected func(T) bool) []T {
	if selected := seq.Filter(namesakes, isSelected); len(selected) > 0 {
		return selected
	}
	return namesakes
}

// stillInUse returns the whole shares of the senders to which clients can still write.
func stillInUse(senders []sharetree.Link) []*sharetree.Share {
	return sharetree.SharesOf(seq.Filter(senders, isInUse))
}

// toLeave returns the links of the shares that are left for good, each followed by those of its parts.
func toLeave(tree *sharetree.Tree, me certs.ID, req HandoverRequest) ([][]sharetree.Link, error) {
	wanted := tree.On(me)
	if len(req.Shares) > 0 {
		wanted = nil
	}
	for _, target := range req.Shares {
		wanted = append(wanted, named(tree.On(me), target)...)
	}
	wholes := sharetree.Outermost(seq.Filter(wanted, func(s *sharetree.Share) bool {
		l, isSent := s.LeavingLink(req.Target.ID)
		return isSent && l.IsTakenOver()
	}))
	slices.SortFunc(wholes, byName)
	var covered []*sharetree.Share
	all := make([][]sharetree.Link, len(wholes))
	for i, whole := range wholes {
		for _, s := range whole.WithParts() {
			covered = append(covered, s)
			if l, isSent := s.LeavingLink(req.Target.ID); isSent {
				all[i] = append(all[i], l)
			}
		}
	}
	for _, target := range req.Shares {
		if len(named(covered, target)) == 0 {
			return nil, errNotTakenOver(req.Target.Name, target.Share)
		}
	}
	if len(all) == 0 {
		return nil, errNotTakenOver(req.Target.Name, "any share")
	}
	return all, nil
}

// toUndo returns the stand-ins whose failover is undone, each followed by those of its parts that still need it.
func toUndo(tree *sharetree.Tree, me certs.ID, home state.Peer, names []string) ([][]*sharetree.Share, error) {
	all := tree.AllToUndo(me, home.ID)
	open := seq.Filter(all, func(s *sharetree.Share) bool { return !s.IsUndone() })
	wholes := sharetree.Outermost(open)
	for _, s := range sharetree.Outermost(all) {
		if s.IsUndone() && len(sharetree.Select(wholes, s.Address())) == 0 {
			wholes = append(wholes, s)
		}
	}
	for _, name := range names {
		if len(sharetree.Select(wholes, name)) == 0 {
			return nil, problem.Errorf(problem.CodeShareNotFound, "%s is not a whole share that stands in for %s.", name, home.Name).
				Hint(hint.Status)
		}
	}
	if len(wholes) == 0 {
		return nil, problem.Errorf(problem.CodeShareNotFound, "no share stands in for %s.", home.Name).Hint(hint.Status)
	}
	if len(names) > 0 {
		wholes = sharetree.Select(wholes, names...)
	}
	slices.SortStableFunc(wholes, byName)
	groups := make([][]*sharetree.Share, len(wholes))
	for i, whole := range wholes {
		groups[i] = seq.Filter(whole.WithParts(), func(s *sharetree.Share) bool { return s == whole || slices.Contains(open, s) })
	}
	return groups, nil
}
