package sharetree

import (
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state/task"
)

// Stage says how far a share has moved along a link.
type Stage uint8

// The stages.
const (
	Settled       Stage = iota // the owner has nothing to do
	HandingOver                // the share or one of its parts has not sent its last changes
	HandedOver                 // the share is read-only, and the target has not taken it over
	Dropped                    // the share is read-only, and the target no longer has its replica
	TakenOver                  // the target has taken over without a handover, so clients can still write to the share
	LiveTwice                  // the share stands in for one that is live again
	StillWritable              // the command that ends a failover was interrupted
)

// Move is a whole share in a stage other than Settled.
type Move struct {
	Link
	Stage Stage
}

// Moves returns the moves in the mesh. A part has its own only if it does not move with the share around it.
func (tree *Tree) Moves() (moves []Move) {
	var handovers []Link
	others := map[Stage][]Link{}
	for _, t := range tree.Tasks() {
		l, isShare := tree.LinkOf(t)
		switch {
		case !isShare, l.IsOutdated():
		case l.IsInHandover() && (l.awaitsTakeover() || l.FailoverHasEnded()):
			handovers = append(handovers, l)
		case l.isLeftWritable():
			others[TakenOver] = append(others[TakenOver], l)
		case l.hasLiveTwin():
			others[LiveTwice] = append(others[LiveTwice], l)
		case l.StillWritable && (l.StandIn || l.IsTakenOver()):
			others[StillWritable] = append(others[StillWritable], l)
		}
	}
	for _, l := range Carriers(handovers) {
		if !l.wasLeftOut() {
			moves = append(moves, Move{l, l.handoverStage(seq.Filter(handovers, l.Carries))})
		}
	}
	for _, stage := range []Stage{TakenOver, LiveTwice, StillWritable} {
		for _, l := range Carriers(others[stage]) {
			moves = append(moves, Move{l, stage})
		}
	}
	return moves
}

// GoesWith reports whether one command can advance both moves.
func (m Move) GoesWith(other Move) bool {
	hasSameEnds := m.From.Appliance == other.From.Appliance && m.Target == other.Target
	return hasSameEnds && m.Stage == other.Stage && m.LeadsHome() == other.LeadsHome()
}

// Includes reports whether the named task of its appliance sends the share of m, or one of its parts, to the target.
func (m Move) Includes(task string) bool {
	return slices.ContainsFunc(m.From.WithParts(), func(s *Share) bool {
		return slices.ContainsFunc(s.LinksTo(m.Target), func(l Link) bool { return l.Name == task })
	})
}

func (l Link) handoverStage(parts []Link) Stage {
	if l.IsSendingLast() || slices.ContainsFunc(parts, Link.IsSendingLast) {
		return HandingOver
	}
	if _, exists := l.Replica(); !exists {
		return Dropped
	}
	return HandedOver
}

// awaitsTakeover reports whether the target of l has or expects a replica of the share, and has not made it live.
func (l Link) awaitsTakeover() bool {
	replica, exists := l.Replica()
	if !exists { // the failback will give the grant for it
		return l.IsSendingLast() && l.LeadsHome()
	}
	if replica.State == inventory.Promoted {
		return false
	}
	there := l.From.tree.TasksOf(l.Target)
	if l.Drift != "" { // only a source that waits for its failback still expects the share
		return l.StandIn && slices.ContainsFunc(there, func(own inventory.Task) bool { return own.ID == l.ID && shares.HasMoved(own.Role) })
	}
	// A promotion ends with its subvolume, but a restored share may have taken the place of that one.
	return !slices.ContainsFunc(there, func(back inventory.Task) bool {
		hasTakenOver := !back.TookOver.IsZero() && back.TookOver == l.From.Subvolume
		return hasTakenOver && back.Phase.Runs() && back.Drift == ""
	})
}

// wasLeftOut reports whether the share of l was a placeholder, which the takeover of the share around it has left out.
func (l Link) wasLeftOut() bool {
	if !l.HasSentLast() || l.From.Parent == nil {
		return false
	}
	return slices.ContainsFunc(l.From.Parent.Links(), func(outer Link) bool {
		replica, _ := outer.Replica()
		isListed := slices.ContainsFunc(replica.Parts, func(p inventory.Part) bool { return p.Share == l.From.Subvolume })
		return outer.Carries(l) && replica.State == inventory.Promoted && isListed
	})
}

// isLeftWritable reports whether the share of l still exists, although its target took over without a handover.
func (l Link) isLeftWritable() bool {
	hasShare := l.Drift == "" || l.Drift == inventory.Diverged
	if !hasShare || l.Target == l.From.Appliance {
		return false
	}
	replica, _ := l.Replica()
	isPromoted := replica.State == inventory.Promoted && replica.Share == l.From.Subvolume
	if l.Phase == task.Retired {
		_, isMember := l.From.tree.Member(l.Target)
		return isPromoted || (l.Role == shares.Superseded && isMember)
	}
	// The task learns of the failover only from its next run, but the report of the target already shows it.
	if !isPromoted || !l.Phase.Runs() || l.IsInHandover() || l.HasEnded(replica.Promotion) {
		return false
	}
	heir := l.Heir()
	sendsBack := func(back Link) bool { return back.Phase.Runs() }
	return heir != nil && heir.IsInUse() && slices.ContainsFunc(heir.LinksTo(l.From.Appliance), sendsBack)
}

// TakenOverWith returns the link of the whole share around that of l, if it is in the stage TakenOver.
func (l Link) TakenOverWith() (whole Link, found bool) {
	for s := l.From; s != nil; s = s.Parent {
		if left := seq.Filter(s.LinksTo(l.Target), Link.isLeftWritable); len(left) > 0 {
			whole = left[0]
			found = true
		}
	}
	return whole, found
}

// hasLiveTwin reports whether the share of l and the one for which it stands in are both live, and no promotion shows that.
func (l Link) hasLiveTwin() bool {
	isLive := func(t inventory.Task) bool { return t.Role == shares.Live && t.Phase.Runs() && !t.IsGone() }
	if !l.StandIn || !isLive(l.Task) || l.ID.IsZero() {
		return false
	}
	return slices.ContainsFunc(l.From.tree.TasksOf(l.Target), func(own inventory.Task) bool {
		// The promotion of a relayed copy stops none of the home's tasks.
		isShown := slices.ContainsFunc(l.From.tree.CopiesOf(own.Share.Subvolume), func(c inventory.Copy) bool {
			return c.State == inventory.Promoted && c.ID.Source == l.Target
		})
		return own.ID == l.ID && isLive(own) && !isShown
	})
}
