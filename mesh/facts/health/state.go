package health

import (
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state/task"
)

// Standing is the state of a copy with its reason. This file alone derives it.
type Standing struct {
	State  copystate.State
	Reason copystate.Reason
}

// judgeCopy returns the first finding about a copy of p that its place has reported: in its content, in its task, and then in its age.
func judgeCopy(inv *inventory.Inventory, p Protection, c Copy) Standing {
	if found, isUnusable := judgeIntegrity(c.State); isUnusable {
		return found
	}
	hasWriter := c.Writer.Phase != ""
	_, hasSource := inv.Member(p.Share.Appliance)
	switch {
	case inv.LeftWithShare(p.Share.Appliance, c.Copy):
		return Standing{copystate.Paused, copystate.ReasonSourceLeft}
	case !hasSource:
		return Standing{copystate.Orphaned, copystate.ReasonSourceRemoved}
	case c.Inherited && !c.Archived && !hasWriter:
		return Standing{copystate.Orphaned, copystate.ReasonNotRecovered}
	case c.Archived && !hasWriter:
		return Standing{copystate.Paused, copystate.ReasonArchived}
	}
	if found, isStopped := judgeWriter(inv, c.Writer); hasWriter && isStopped {
		return found
	}
	isOfEarlierSubvolume := c.Writer.Kind == lifecycle.Replicate && c.Share != c.Writer.Share.Subvolume
	switch {
	case isOfEarlierSubvolume:
		return judgeAwaited(inv, c.Writer)
	case p.sharesDiskWith(inv, c.Copy):
		return Standing{copystate.Uncounted, copystate.ReasonSameDisk}
	case c.InMemory:
		return Standing{copystate.Uncounted, copystate.ReasonInMemory}
	case c.State == inventory.Unconfirmed:
		return Standing{copystate.Uncounted, copystate.ReasonKeyUnconfirmed}
	case c.State == inventory.Empty:
		return Standing{copystate.Incomplete, copystate.ReasonAllIgnored}
	}
	return judgeAge(inv, p, c)
}

func judgeIntegrity(integrity inventory.CopyState) (_ Standing, isUnusable bool) {
	switch integrity {
	case inventory.Intact, inventory.Unconfirmed, inventory.Empty:
		return Standing{}, false
	case inventory.Promoted:
		return Standing{State: copystate.Promoted}, true
	case inventory.Modified:
		return Standing{copystate.Damaged, copystate.ReasonModified}, true
	case inventory.Damaged:
	}
	return Standing{copystate.Damaged, copystate.ReasonCorrupt}, true
}

// judgeWriter reports what keeps a task from updating its copy, whether or not the place is there.
func judgeWriter(inv *inventory.Inventory, t inventory.Task) (_ Standing, isStopped bool) {
	_, hasHolder := inv.Member(t.Target)
	switch {
	case t.Phase == task.Archived:
		return Standing{copystate.Paused, copystate.ReasonArchived}, true
	case t.Phase == task.Disabled:
		return Standing{copystate.Paused, copystate.ReasonDisabled}, true
	case !t.Phase.Runs():
		return Standing{copystate.Paused, copystate.ReasonMoved}, true
	case !hasHolder:
		return Standing{copystate.Refused, copystate.ReasonHolderRemoved}, true
	case t.IsGone():
		return Standing{copystate.Orphaned, copystate.ReasonShareGone}, true
	case t.Fault.IsRefusal():
		return Standing{copystate.Refused, t.Fault.Reason}, true
	case !t.Fault.IsZero():
		return Standing{copystate.Failed, t.Fault.Reason}, true
	}
	return Standing{}, false
}

// judgeAwaited judges a task whose place has no copy of its subvolume.
func judgeAwaited(inv *inventory.Inventory, t inventory.Task) Standing {
	if found, isStopped := judgeWriter(inv, t); isStopped {
		return found
	}
	holder, _ := inv.Member(t.Target)
	pool, _ := holder.Pool(t.TargetPool)
	switch {
	case inv.Missing(t):
		return Standing{State: copystate.Missing}
	case inv.IsAway(t):
		return Standing{copystate.Away, absenceOf(inv, t)}
	case !holder.Online:
		return Standing{copystate.Unknown, copystate.ReasonHolderOffline}
	case pool.Unplugged:
		return Standing{copystate.Unknown, copystate.ReasonPlaceUnavailable}
	case t.FirstCopy == inventory.Stalled:
		return Standing{copystate.Late, delayOf(inv, t.Share, t)}
	}
	return Standing{copystate.Copying, copystate.ReasonFirstCopy}
}

// judgeAge judges an intact copy whose task, if it has one, can run.
func judgeAge(inv *inventory.Inventory, p Protection, c Copy) Standing {
	isLate := c.Lateness != OK
	isCatchingUp := (c.excused || c.Writer.FirstCopy == inventory.Advancing) && !c.behind
	switch {
	case c.IsOverdue():
		return Standing{copystate.Late, copystate.ReasonOverdue}
	case c.Away:
		return Standing{copystate.Away, absenceOf(inv, c.Writer)}
	case isLate && isCatchingUp && isOnline(inv, p.Share):
		return Standing{copystate.Copying, copystate.ReasonCatchingUp}
	case isLate && c.Offline:
		return Standing{copystate.Late, silenceOf(inv, c)}
	case isLate:
		reason := delayOf(inv, p.Share, c.Writer)
		if reason == copystate.ReasonNoRun && c.behind {
			reason = copystate.ReasonBehind
		}
		return Standing{copystate.Late, reason}
	case c.Offline:
		return Standing{copystate.Unknown, silenceOf(inv, c)}
	case len(c.Missing) > 0:
		return Standing{copystate.Incomplete, copystate.ReasonMissingParts}
	}
	if reason := serviceOffFor(inv, p.Share, c.Writer); reason != "" {
		return Standing{copystate.Paused, reason}
	}
	return Standing{State: copystate.Current}
}

func isOnline(inv *inventory.Inventory, share inventory.ShareID) bool {
	source, _ := inv.Member(share.Appliance)
	return source.Online
}

// absenceOf says how the place of t is away.
func absenceOf(inv *inventory.Inventory, t inventory.Task) copystate.Reason {
	if inv.IsAsleep(t) {
		return copystate.ReasonAsleep
	}
	return copystate.ReasonUnplugged
}

// silenceOf says why nothing confirms an offline copy.
func silenceOf(inv *inventory.Inventory, c Copy) copystate.Reason {
	holder, _ := inv.Member(c.ID.Holder)
	pool, _ := holder.Pool(c.PoolName)
	switch {
	case !holder.Online:
		return copystate.ReasonHolderOffline
	case !pool.Complete:
		return copystate.ReasonPlaceUnavailable
	case model.IsVault(c.PoolName):
		return copystate.ReasonUnchecked
	}
	return copystate.ReasonNoReport
}

// delayOf says why a share is not sent to a place that is there. writer may be zero.
func delayOf(inv *inventory.Inventory, share inventory.ShareID, writer inventory.Task) copystate.Reason {
	switch off := serviceOffFor(inv, share, writer); {
	case !isOnline(inv, share):
		return copystate.ReasonSourceOffline
	case off != "":
		return off
	case writer.Drift == inventory.Unreadable:
		return copystate.ReasonSourceUnreadable
	}
	return copystate.ReasonNoRun
}

// serviceOffFor says which end of a copy has its replication service off, or returns "". writer may be zero.
func serviceOffFor(inv *inventory.Inventory, share inventory.ShareID, writer inventory.Task) copystate.Reason {
	isOff := func(m inventory.Member) bool { return !m.At.IsZero() && !m.ServiceOn }
	source, _ := inv.Member(share.Appliance)
	holder, _ := inv.Member(writer.Target)
	switch {
	case isOff(source):
		return copystate.ReasonSourceOff
	case isOff(holder):
		return copystate.ReasonHolderOff
	}
	return ""
}
