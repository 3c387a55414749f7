package warning

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/incident"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
)

// ransomwarePrefix comes first, because a phone shows only the start of an alert.
const ransomwarePrefix = "possible ransomware: "

// massChangeScope groups the warnings about the mass changes of a source. Its summary describes the latest incident.
func massChangeScope(all incident.Changes, source, share string) control.Scope {
	latest := all.Latest()
	scope := control.Scope{
		Cause: control.CauseID{Code: warncode.GuardMassChange, Subject: source}, Shares: []string{share}, Appliances: []string{source},
		Incident: true, Urgent: true, Earlier: len(all.In(share)) > 0 && len(latest.In(share)) == 0,
	}
	switch {
	case len(latest) > 0 && len(latest.Open()) == 0:
		scope.Summary = phrase.Sprintf("a mass change on %s was rolled back, and awaits your acknowledgement", source)
	case latest.HasEvidence():
		scope.Summary = phrase.Sprintf("%sfiles on %s were replaced by unreadable ones. Earlier snapshots are pinned until you acknowledge this",
			ransomwarePrefix, source)
	default:
		scope.Summary = phrase.Sprintf("many files on %s were deleted or rewritten. They can be restored from pinned snapshots", source)
	}
	for _, change := range all.In(share) {
		if keys := eventKeys(change); len(keys) > 0 {
			scope.Events = append(scope.Events, keys)
		}
	}
	return scope
}

// MentionIncident describes the changes of one incident in a few words.
func MentionIncident(changes incident.Changes) string {
	names := outermost(changes.Shares())
	if changes.HasEvidence() {
		return ransomwarePrefix + "files in " + btrfs.Some(names) + " were replaced by unreadable ones"
	}
	return "many files in " + btrfs.Some(names) + " were deleted or rewritten; they can be restored"
}

// eventKeys identifies a change by each of its alarms, because they end one by one. The first evidence makes it a new event.
func eventKeys(c incident.Change) (keys []string) {
	for _, a := range c.Alarms {
		if a.SeenAt != (model.Point{}) && a.HasEvidence() == c.HasEvidence() {
			keys = append(keys, fmt.Sprint(a.SeenAt.Share, a.SeenAt.Sequence, a.HasEvidence()))
		}
	}
	return keys
}

// massChangeCondition describes an alarm, with the evidence that any place has found for the same change.
func (svc *Service) massChangeCondition(at alarmPlace, subject string, a model.Alarm) control.Condition {
	const counted = "%d of %d files in %s were deleted or rewritten"
	const pinned = "earlier snapshot %s is pinned on %s until you acknowledge this."
	shown := svc.describeAlarm(at, a)
	isEarlier := !at.changes.Latest().Includes(at.share, a)
	if isEarlier && at.changes.Latest().In(at.share).HasEvidence() {
		at.rollBack = hint.Hint{} // it would return to the start of the attack
	}
	var c control.Condition
	switch {
	case shown.Reversed:
		c = apiview.Condition(warncode.GuardMassChange, phrase.Of(subject), hint.List{at.acknowledge(a.Snapshot)},
			counted+", and have since been rolled back or restored. The "+pinned, a.Lost, a.Files, at.name, phrase.Snapshot(a.Snapshot), phrase.PlaceAt(at.place))
	case shown.Scrambled > 0:
		c = apiview.Condition(warncode.GuardMassChange, phrase.Of(subject),
			hint.Given(at.rollBack, at.restore(a.Snapshot), at.acknowledge(a.Snapshot)),
			ransomwarePrefix+counted+", and at least %d are now unreadable. The "+pinned,
			a.Lost, a.Files, at.name, min(shown.Scrambled, a.Lost), phrase.Snapshot(a.Snapshot), phrase.PlaceAt(at.place))
	default:
		hints := at.withAnswer(at.acknowledge(a.Snapshot), a, at.diff(a.Snapshot), at.restore(a.Snapshot), at.rollBack)
		hints = hint.Given(append(hints, at.routine)...)
		c = apiview.Condition(warncode.GuardMassChange, phrase.Of(subject), hints,
			counted+". They can be restored: the "+pinned, a.Lost, a.Files, at.name, phrase.Snapshot(a.Snapshot), phrase.PlaceAt(at.place))
	}
	c.Scope = massChangeScope(at.changes, shown.Source, at.share)
	c.Scope.Earlier = isEarlier
	c.Scope.Alarm = shown
	c.Scope.CommonHints = svc.incidentHints(at, a)
	if !shown.Reversed {
		c.Scope.Traces, c.Scope.Folder = svc.tracesOf(at, a)
	}
	return c
}

// sameChange returns the alarms of all places about the change that raised a.
func (at alarmPlace) sameChange(a model.Alarm) []model.Alarm {
	alarms := []model.Alarm{a}
	for _, change := range at.changes.In(at.share) {
		alarms = append(alarms, seq.Filter(change.Alarms, a.Overlaps)...)
	}
	return alarms
}

func (svc *Service) describeAlarm(at alarmPlace, a model.Alarm) *control.Alarm {
	const nameLayout = "20060102T150405Z"
	taken, _ := time.Parse(nameLayout, a.Snapshot) // zero if a member reports another name
	shown := &control.Alarm{
		Source: svc.Peers.NameOf(at.source), Pool: at.pool, Share: at.share, Holder: at.holder, Replica: at.replica,
		Snapshot: a.Snapshot, TakenAt: taken, Files: a.Files, Lost: a.Lost, Reversed: a.IsUndone(at.sameChange(a)),
		Earlier: len(at.changes.Latest().In(at.share)) == 0, PartOf: at.node.PartOf(),
	}
	if at.host == nil { // a relay sends a replica, which has no address as a share in its pool
		shown.Pool = ""
	}
	for _, other := range at.sameChange(a) {
		shown.Scrambled = max(shown.Scrambled, other.Scrambled)
	}
	return shown
}

// incidentHints returns the hints for a cause with several warnings. They concern only the latest incident.
func (svc *Service) incidentHints(at alarmPlace, a model.Alarm) hint.List {
	latest := at.changes.Latest()
	switch {
	case a.NeedsOwnDecision() && latest.Open().Includes(at.share, a): // one rollback takes it along with the others
		return hint.Given(svc.rollBackLatest(at), at.acknowledge(a.Snapshot))
	case a.NeedsOwnDecision():
		return hint.Given(at.rollBack, at.acknowledge(a.Snapshot))
	case at.acknowledgeAll.IsZero():
		return nil
	case len(latest.Open()) == 0:
		return hint.List{svc.acknowledgeLatest(at)}
	}
	restore := hint.First(svc.rollBackLatest(at), at.restore(a.Snapshot))
	if latest.HasEvidence() {
		return hint.List{restore, svc.acknowledgeLatest(at)}
	}
	hints := at.withAnswer(svc.acknowledgeLatest(at), a, at.diffOfLargest(a), restore)
	if at.node.Parent() == nil { // the answer for a share covers its parts
		hints = append(hints, at.routine)
	}
	return hint.Given(hints...)
}

// withAnswer adds the hint for "this was me" to the remedies for an alarm without evidence. It comes first, unless the rest of the
// incident shows that the change was not wanted.
func (at alarmPlace) withAnswer(answer hint.Hint, a model.Alarm, remedies ...hint.Hint) hint.List {
	latest := at.changes.Latest()
	isUnwanted := latest.Includes(at.share, a) && (latest.HasEvidence() || len(latest.Open()) < len(latest))
	if isUnwanted || a.NeedsOwnDecision() {
		return append(remedies, answer)
	}
	return append(hint.List{answer}, remedies...)
}

// diffOfLargest is like diff for the largest change of the latest incident. fallback is an alarm of at.
func (at alarmPlace) diffOfLargest(fallback model.Alarm) hint.Hint {
	latest := at.changes.Latest().Open()
	fix, largest := at.diff(fallback.Snapshot), int64(-1)
	for _, other := range at.others {
		for _, a := range other.alarms {
			hasAlarm := func(c incident.Change) bool { return c.Name == other.share && slices.Contains(c.Alarms, a) }
			if a.Lost > largest && other.source == at.source && slices.ContainsFunc(latest, hasAlarm) {
				fix = other.diff(a.Snapshot)
				largest = a.Lost
			}
		}
	}
	return fix
}

// outermost names those of the subvolumes that are not inside another one.
func outermost(shares []incident.Share) []string {
	return sharetree.Arrange(shares, func(s incident.Share) (pool, name string) { return s.Pool, s.Name }).RootNames()
}

// rollBackHint returns the command that rolls back a share. host is nil for a relay, which has no such command.
func (svc *Service) rollBackHint(host *sharetree.Share) hint.Hint {
	if host == nil {
		return hint.Hint{}
	}
	return svc.View.Adviser.BeforeAlarm(host, host.Address())
}

// rollBackLatest is like rollBackHint for all shares of the latest incident that are live on the same appliance as that of at.
func (svc *Service) rollBackLatest(at alarmPlace) hint.Hint {
	if at.host == nil {
		return hint.Hint{}
	}
	open := at.changes.Latest().Open()
	var addresses []string
	for _, other := range at.others {
		isBeside := other.source == at.source && other.host != nil && other.host.Appliance == at.host.Appliance
		if isBeside && len(open.In(other.share)) > 0 {
			addresses = append(addresses, other.host.Address())
		}
	}
	if len(addresses) == 0 {
		return at.rollBack
	}
	slices.Sort(addresses)
	return svc.View.Adviser.BeforeAlarm(at.host, sharetree.OfNames(slices.Compact(addresses)).RootNames()...)
}

// acknowledgeLatest returns the command that ends the alarms which the holder of at has about the latest incident.
func (svc *Service) acknowledgeLatest(at alarmPlace) hint.Hint {
	latest := at.changes.Latest().Shares()
	if slices.Equal(latest, at.changes.Shares()) {
		return at.acknowledgeAll
	}
	return svc.View.On(at.holderID, hint.Acknowledge.For(outermost(latest)...).With("--from", svc.Peers.NameOf(at.source)))
}

func (svc *Service) routineHint(holder, source certs.ID, share string) hint.Hint {
	return svc.View.On(holder,
		hint.Acknowledge.For(share).With("--from", svc.Peers.NameOf(source)).Switch("--routine").Remark("if this is normal for it"))
}

// tracesOf returns where the change of an alarm happened, if this appliance has looked, and the command that rolls back only
// that folder.
func (svc *Service) tracesOf(at alarmPlace, a model.Alarm) (*control.Traces, control.FolderHint) {
	known := seq.Filter(at.sameChange(a), func(other model.Alarm) bool { return other.Traces != model.Traces{} })
	if len(known) == 0 {
		return nil, control.FolderHint{}
	}
	best := slices.MaxFunc(known, func(x, y model.Alarm) int {
		return cmp.Or(cmp.Compare(x.Scrambled, y.Scrambled), cmp.Compare(x.Lost, y.Lost))
	})
	traces := apiview.Traces(best.Traces, at.source == svc.Me)
	latest := at.changes.Latest()
	isOnlyChange := len(latest.In(at.share)) == 1 && latest.Includes(at.share, a)
	isOnlyDamage := isOnlyChange && (best.HasEvidence() || best.Lost >= a.Lost) && !mayHaveBegunBefore(best, at.sameChange(a))
	isLocalShare := at.source == svc.Me && at.host != nil && at.host.Appliance == svc.Me
	if !traces.Confined || traces.Folder == "" || !isOnlyDamage || !isLocalShare {
		return traces, control.FolderHint{}
	}
	return traces, control.FolderHint{
		Hint:    step.RollBack(at.host.Address()+"/"+best.Traces.Folder, best.Snapshot).Remark("only the folder"),
		Follows: hint.List{at.rollBack, svc.rollBackLatest(at)},
	}
}

// mayHaveBegunBefore reports whether the alarm of another place shows that an attack may have begun before the snapshot of a.
func mayHaveBegunBefore(a model.Alarm, others []model.Alarm) bool {
	return a.HasEvidence() && slices.ContainsFunc(others, func(other model.Alarm) bool {
		isOlder := a.PinnedAt.Reaches(other.PinnedAt) && a.PinnedAt != other.PinnedAt
		return isOlder && other.Lost > a.Lost && (other.HasEvidence() || !a.IsSudden())
	})
}
