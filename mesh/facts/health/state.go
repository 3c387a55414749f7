package health

import (
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state/task"
)

// Standing is the state of a copy with its reason. This file alone derives it.
type Standing struct {
	State  control.CopyState
	Reason control.CopyReason
}

// judgeCopy returns the first finding about a copy of p that its place has reported: in its content, in its task, and then in its age.
func judgeCopy(inv *inventory.Inventory, p Protection, c Copy) Standing {
	if found, isUnusable := judgeIntegrity(c.State); isUnusable {
		return found
	}
	hasWriter := c.Writer.Phase != ""
	_, hasSource := inv.Member(p.Share.Appliance)
	switch {
	case !hasSource:
		return Standing{control.CopyOrphaned, control.ReasonSourceRemoved}
	case c.Inherited && !c.Archived && !hasWriter:
		return Standing{control.CopyOrphaned, control.ReasonNotRecovered}
	case c.Archived && !hasWriter:
		return Standing{control.CopyPaused, control.ReasonArchived}
	}
	if found, isStopped := judgeWriter(inv, c.Writer); hasWriter && isStopped {
		return found
	}
	isOfEarlierSubvolume := c.Writer.Kind == lifecycle.Replicate && c.Share != c.Writer.Share.Subvolume
	switch {
	case isOfEarlierSubvolume:
		return judgeAwaited(inv, c.Writer)
	case p.sharesDiskWith(inv, c.Copy):
		return Standing{control.CopyUncounted, control.ReasonSameDisk}
	case c.InMemory:
		return Standing{control.CopyUncounted, control.ReasonInMemory}
	case c.State == inventory.Unconfirmed:
		return Standing{control.CopyUncounted, control.ReasonKeyUnconfirmed}
	case c.State == inventory.Empty:
		return Standing{control.CopyIncomplete, control.ReasonAllIgnored}
	}
	return judgeAge(inv, p, c)
}

func judgeIntegrity(integrity inventory.CopyState) (_ Standing, isUnusable bool) {
	switch integrity {
	case inventory.Intact, inventory.Unconfirmed, inventory.Empty:
		return Standing{}, false
	case inventory.Promoted:
		return Standing{State: control.CopyPromoted}, true
	case inventory.Modified:
		return Standing{control.CopyDamaged, control.ReasonModified}, true
	case inventory.Damaged:
	}
	return Standing{control.CopyDamaged, control.ReasonCorrupt}, true
}

// judgeWriter reports what keeps a task from updating its copy, whether or not the place is there.
func judgeWriter(inv *inventory.Inventory, t inventory.Task) (_ Standing, isStopped bool) {
	_, hasHolder := inv.Member(t.Target)
	switch {
	case t.Phase == task.Archived:
		return Standing{control.CopyPaused, control.ReasonArchived}, true
	case t.Phase == task.Disabled:
		return Standing{control.CopyPaused, control.ReasonDisabled}, true
	case !t.Phase.Runs():
		return Standing{control.CopyPaused, control.ReasonMoved}, true
	case !hasHolder:
		return Standing{control.CopyRefused, control.ReasonHolderRemoved}, true
	case t.IsGone():
		return Standing{control.CopyOrphaned, control.ReasonShareGone}, true
	case t.Fault.IsRefusal():
		return Standing{control.CopyRefused, t.Fault.Reason}, true
	case !t.Fault.IsZero():
		return Standing{control.CopyFailed, t.Fault.Reason}, true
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
		return Standing{State: control.CopyMissing}
	case inv.IsAway(t):
		return Standing{control.CopyAway, absenceOf(inv, t)}
	case !holder.Online:
		return Standing{control.CopyUnknown, control.ReasonHolderOffline}
	case pool.Unplugged:
		return Standing{control.CopyUnknown, control.ReasonPlaceUnavailable}
	case t.FirstCopy == inventory.Stalled:
		return Standing{control.CopyLate, delayOf(inv, t.Share, t)}
	}
	return Standing{control.CopyCopying, control.ReasonFirstCopy}
}

// judgeAge judges an intact copy whose task, if it has one, can run.
func judgeAge(inv *inventory.Inventory, p Protection, c Copy) Standing {
	isLate := c.Lateness != OK
	isCatchingUp := (c.excused || c.Writer.FirstCopy == inventory.Advancing) && !c.behind
	switch {
	case c.IsOverdue():
		return Standing{control.CopyLate, control.ReasonOverdue}
	case c.Away:
		return Standing{control.CopyAway, absenceOf(inv, c.Writer)}
	case isLate && isCatchingUp && isOnline(inv, p.Share):
		return Standing{control.CopyCopying, control.ReasonCatchingUp}
	case isLate && c.Offline:
		return Standing{control.CopyLate, silenceOf(inv, c)}
	case isLate:
		reason := delayOf(inv, p.Share, c.Writer)
		if reason == control.ReasonNoRun && c.behind {
			reason = control.ReasonBehind
		}
		return Standing{control.CopyLate, reason}
	case c.Offline:
		return Standing{control.CopyUnknown, silenceOf(inv, c)}
	case len(c.Missing) > 0:
		return Standing{control.CopyIncomplete, control.ReasonMissingParts}
	}
	return Standing{State: control.CopyCurrent}
}

func isOnline(inv *inventory.Inventory, share inventory.ShareID) bool {
	source, _ := inv.Member(share.Appliance)
	return source.Online
}

// absenceOf says how the place of t is away.
func absenceOf(inv *inventory.Inventory, t inventory.Task) control.CopyReason {
	if inv.IsAsleep(t) {
		return control.ReasonAsleep
	}
	return control.ReasonUnplugged
}

// silenceOf says why nothing confirms an offline copy.
func silenceOf(inv *inventory.Inventory, c Copy) control.CopyReason {
	holder, _ := inv.Member(c.ID.Holder)
	pool, _ := holder.Pool(c.PoolName)
	switch {
	case !holder.Online:
		return control.ReasonHolderOffline
	case !pool.Complete:
		return control.ReasonPlaceUnavailable
	case model.IsVault(c.PoolName):
		return control.ReasonUnchecked
	}
	return control.ReasonNoReport
}

// delayOf says why a share is not sent to a place that is there. writer may be zero.
func delayOf(inv *inventory.Inventory, share inventory.ShareID, writer inventory.Task) control.CopyReason {
	isOff := func(m inventory.Member) bool { return !m.At.IsZero() && !m.ServiceOn }
	source, _ := inv.Member(share.Appliance)
	holder, _ := inv.Member(writer.Target)
	switch {
	case !source.Online:
		return control.ReasonSourceOffline
	case isOff(source):
		return control.ReasonSourceOff
	case isOff(holder):
		return control.ReasonHolderOff
	case writer.Drift == inventory.Unreadable:
		return control.ReasonSourceUnreadable
	}
	return control.ReasonNoRun
}
