package apiview

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
)

// CopyHealth renders the state of a copy.
func (svc *Service) CopyHealth(c health.Copy) control.CopyHealth {
	return control.CopyHealth{State: c.Health.State, Reason: c.Health.Reason, Text: svc.copyText(c)}
}

// fixedReasons explains the reasons that name no appliance.
var fixedReasons = map[copystate.Reason]string{
	copystate.ReasonFirstCopy:        "its first copy is not complete yet",
	copystate.ReasonCatchingUp:       "it is catching up",
	copystate.ReasonUnplugged:        "its disk is unplugged",
	copystate.ReasonMoved:            "its share was handed over",
	copystate.ReasonAllIgnored:       "the patterns leave out every file",
	copystate.ReasonSameDisk:         "it is on the same disk as the share",
	copystate.ReasonInMemory:         "its vault is stored in memory",
	copystate.ReasonKeyUnconfirmed:   "the recovery key of its vault is not confirmed",
	copystate.ReasonPlaceUnavailable: "its place is unavailable",
	copystate.ReasonUnchecked:        "its vault awaits a check",
	copystate.ReasonNotRecovered:     "its share has not been recovered",
	copystate.ReasonShareGone:        "its share is gone",
	copystate.ReasonOverdue:          "its place has been away for too long",
	copystate.ReasonSourceUnreadable: "the pool of its share cannot be read",
	copystate.ReasonBehind:           "a run has failed to copy the latest changes",
	copystate.ReasonCorrupt:          "it has unreadable or altered files",
}

func (svc *Service) copyText(c health.Copy) phrase.Text {
	source := svc.Peers.NameOf(c.ID.Source)
	holder := svc.Peers.NameOf(c.ID.Holder)
	origin := svc.Peers.NameOf(c.Origin)
	reason := c.Health.Reason
	switch {
	case c.Health.State == copystate.Promoted:
		return phrase.Sprintf("it became the share %s on %s", c.Promotion.Name, holder)
	case c.Health.State == copystate.Missing:
		return phrase.Of(holder + " no longer has it")
	case c.Health.State == copystate.Damaged && reason == copystate.ReasonModified:
		return "it was made writable or changed by hand"
	case reason == copystate.ReasonHolderRemoved:
		return phrase.Of(holder + " was removed from the mesh")
	case c.Health.State == copystate.Refused, c.Health.State == copystate.Failed:
		return c.Writer.Fault.Text
	case reason == copystate.ReasonMissingParts:
		return phrase.Of("it lacks the nested subvolumes " + btrfs.Some(c.Missing))
	}
	named := map[copystate.Reason]string{
		copystate.ReasonAsleep:        holder + " is off",
		copystate.ReasonDisabled:      "its task is disabled on " + source,
		copystate.ReasonArchived:      "its task is archived on " + source,
		copystate.ReasonHolderOffline: holder + " is offline",
		copystate.ReasonNoReport:      holder + " has not reported lately",
		copystate.ReasonSourceLeft:    origin + " has left the mesh with its share",
		copystate.ReasonSourceRemoved: origin + " is not in the mesh",
		copystate.ReasonSourceOffline: origin + " is offline",
		copystate.ReasonSourceOff:     "the replication service is off on " + origin,
		copystate.ReasonHolderOff:     "the replication service is off on " + holder,
		copystate.ReasonNoRun:         cmp.Or(c.Writer.Failure, "no recent run from "+source),
	}
	return phrase.Of(cmp.Or(fixedReasons[reason], named[reason]))
}

// copyOf renders a copy that its place has reported.
func (svc *Service) copyOf(c health.Copy) control.Copy {
	shown := control.Copy{
		Appliance: svc.Peers.NameOf(c.ID.Holder), Pool: c.PoolName, Replica: c.Address, Health: svc.CopyHealth(c), State: string(c.State),
		Late: c.Lateness != health.OK, Offline: c.Offline, Away: c.Away, Stopped: c.Health.State == copystate.Paused,
		SeenAt: c.ObservedAt, VerifiedAt: c.VerifiedAt, OldestAt: c.OldestAt, Unverified: c.Unverified,
		Ignore: string(c.Ignored.Patterns), IgnoreCaches: c.Ignored.Caches, IgnoredUncopied: c.IgnoredUncopied,
	}
	if c.Away {
		shown.Late = c.IsOverdue()
	}
	if c.State == inventory.Intact && !c.IsWhole() {
		shown.State = string(copystate.Incomplete)
	}
	if !c.AsOf.IsZero() {
		shown.AgeSeconds = new(c.Age.Seconds())
	}
	return shown
}

// refusalNote continues the sentence about a share with the first refusal of one of its places, or returns "".
func (svc *Service) refusalNote(p health.Protection) phrase.Text {
	all := p.AllCopies()
	i := slices.IndexFunc(all, health.Copy.IsRefusedByHolder)
	if i < 0 {
		return ""
	}
	return "; its runs are refused: " + all[i].Writer.Fault.Text
}

// Refusal is the warning of a holder about a copy that it refuses.
type Refusal struct {
	control.Condition
	Source, Pool, Share string
	Key                 inventory.ReplicaKey
	Reason              phrase.Text
}

// Refusals reports the copies of other members' shares that this appliance refuses, including first ones.
func (svc *Service) Refusals(inv *inventory.Inventory) (list []Refusal) {
	for _, t := range inv.Tasks() {
		isIncoming := t.Target == svc.Me && t.Share.Appliance != svc.Me && !model.IsVault(t.TargetPool)
		if !isIncoming || !t.Phase.Runs() || !t.Fault.Reason.IsOfHolder() {
			continue
		}
		source := svc.Peers.NameOf(t.Share.Appliance)
		c := ConditionAt(control.Degraded, CodeOfRefusal(t.Fault.Reason), phrase.Sprintf("%s@%s:%s", string(t.Key), source, t.TargetPool),
			svc.Adviser.ForRefusal(t), "the copy of %s from %s is refused: %s.", t.ShareName, source, t.Fault.Text)
		c.CanWait = true
		c.Scope = control.Scope{
			Cause: control.CauseID{Code: c.Code, Subject: source + " to " + t.TargetPool}, Shares: []string{t.ShareName},
			Appliances: []string{source}, Summary: phrase.Sprintf("the copies from %s are refused: %s", source, t.Fault.Text),
			Evidence: string(t.Fault.Reason),
		}
		list = append(list, Refusal{Condition: c, Source: source, Pool: t.TargetPool, Share: t.ShareName, Key: t.Key, Reason: t.Fault.Text})
	}
	return list
}

// CodeOfRefusal returns the code of the warning of a holder that refuses a copy.
func CodeOfRefusal(reason copystate.Reason) string { return "replica." + string(reason) }
