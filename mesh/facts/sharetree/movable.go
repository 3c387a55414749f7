package sharetree

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state/task"
)

// These are the preconditions of the commands that move shares. Each command selects its shares with them, and package
// advice recommends the command only for those shares.

// HandoverLink returns the link along which s can be handed to an appliance. It prefers one that is in a handover. An empty
// pool means any.
func (s *Share) HandoverLink(target certs.ID, pool string) (Link, bool) {
	usable := seq.Filter(s.LinksTo(target), func(l Link) bool {
		isLeftOver := l.HasSentLast() && l.Drift == inventory.Replaced
		isToPool := pool == "" || l.TargetPool == pool
		return isToPool && (l.Phase == task.Active || l.IsInHandover()) && l.Drift != inventory.Deleted && !isLeftOver
	})
	if len(usable) == 0 {
		return Link{}, false
	}
	return usable[max(0, slices.IndexFunc(usable, Link.IsInHandover))], true
}

// LacksLinkHome reports whether s was promoted by hand, and has no task to its home yet. A handover adds one.
func (s *Share) LacksLinkHome() bool {
	isWhole := s.Parent == nil || !s.Parent.StandsInFor(s.Home)
	return !s.Home.IsZero() && isWhole && s.IsInUse() && len(s.LinksTo(s.Home)) == 0
}

// CanBeHandedTo reports whether a handover accepts s.
func (s *Share) CanBeHandedTo(target certs.ID) bool {
	_, hasLink := s.HandoverLink(target, "")
	return hasLink || (s.StandsInFor(target) && s.LacksLinkHome())
}

// AllToHandOver returns the shares and parts that a handover without names selects: those that stand in for the target, or
// else all that go there.
func (tree *Tree) AllToHandOver(source, target certs.ID) []*Share {
	all := seq.Filter(tree.On(source), func(s *Share) bool { return s.CanBeHandedTo(target) })
	if returning := seq.Filter(all, func(s *Share) bool { return s.StandsInFor(target) }); len(returning) > 0 {
		return returning
	}
	return all
}

// AllToTakeOver returns the links whose shares a failover without names selects on target, or a failback if isBack.
func (tree *Tree) AllToTakeOver(source, target certs.ID, isBack bool) []Link {
	return seq.Filter(tree.LinksBetween(source, target), func(l Link) bool {
		isReturning := l.IsInHandover() || l.LeadsHome() || l.From.WasPromotedFrom(target)
		return !l.IsGivenUp() && (isReturning || !isBack)
	})
}

// WasPromotedFrom reports whether s was made from a replica that an appliance wrote.
func (s *Share) WasPromotedFrom(source certs.ID) bool {
	return s.PromotedFrom != nil && s.PromotedFrom.ID.Source == source
}

// AllToUndo returns the shares and parts that the undoing of a failover selects. It omits those that a failback has taken home,
// and those that are gone on both appliances.
func (tree *Tree) AllToUndo(standIn, home certs.ID) []*Share {
	return seq.Filter(tree.StandIns(standIn, home), func(s *Share) bool {
		_, isAtHome := s.Original()
		isOver := s.Role == shares.HandedOver || (s.IsGone() && !isAtHome)
		return !isOver || s.PromotedFrom != nil
	})
}

// IsUndone reports whether the failover that made s has been undone completely.
func (s *Share) IsUndone() bool {
	isWritable := slices.ContainsFunc(s.Tasks, func(t inventory.Task) bool { return t.StillWritable })
	return s.Role == shares.Copy && s.PromotedFrom == nil && !isWritable
}

// IsStopped reports whether l stays stopped when the failover of its share is undone.
func (l Link) IsStopped() bool { return l.Role == shares.Copy }

// LeavingLink returns the link with which s would be left to an appliance for good. The command accepts a whole share
// only if that link IsTakenOver.
func (s *Share) LeavingLink(target certs.ID) (Link, bool) {
	sent := seq.Filter(s.LinksTo(target), func(l Link) bool { return l.Phase != task.Archived && !l.IsGone() })
	if len(sent) == 0 {
		return Link{}, false
	}
	return sent[max(0, slices.IndexFunc(sent, Link.IsTakenOver))], true
}

// HeirHasCopy reports whether the share that took over from that of l has an intact copy. Until then, the old one cannot be left.
func (l Link) HeirHasCopy() bool {
	heir := l.Heir()
	return heir != nil && slices.ContainsFunc(heir.Copies(), func(c inventory.Copy) bool { return c.State == inventory.Intact })
}

// AwaitsDecision reports whether the target of l took its share over without a handover, and the owner has not ended that failover.
func (l Link) AwaitsDecision() bool {
	return l.Role == shares.Superseded && !l.ID.IsZero() && l.Target != l.From.Appliance
}

// Resumable returns the retired tasks of an appliance whose failover has ended. A part waits for the share around it.
func (tree *Tree) Resumable(home certs.ID) []inventory.Task {
	tasks := seq.Filter(tree.TasksOf(home), tree.isResumableRelay)
	isRetired := func(l Link) bool { return l.Phase == task.Retired }
	for _, s := range tree.On(home) {
		waits := false
		for outer := s; outer != nil; outer = outer.Parent {
			waits = waits || slices.ContainsFunc(outer.Links(), func(l Link) bool { return isRetired(l) && !l.FailoverHasEnded() })
		}
		if !waits {
			tasks = append(tasks, seq.Filter(s.Tasks, func(t inventory.Task) bool { return t.Phase == task.Retired })...)
		}
	}
	return tasks
}

// isResumableRelay reports whether t is a relay that stopped for a promotion of its copy, which has since ended.
func (tree *Tree) isResumableRelay(t inventory.Task) bool {
	if t.Kind != lifecycle.Relay || t.Phase != task.Retired || t.IsGone() {
		return false
	}
	c, exists := tree.Copy(t.Route())
	return exists && c.State != inventory.Promoted
}
