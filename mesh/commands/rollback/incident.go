package rollback

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/incident"
	"btrmesh/mesh/facts/sharetree"
)

// lastIncident returns the snapshot that precedes the latest series of alarms. earlier names the snapshot of an
// alarm before that series, if there is one.
func lastIncident(alarms []restore.Bound) (first, earlier string) {
	alarms = slices.Clone(alarms)
	slices.SortFunc(alarms, func(a, b restore.Bound) int { return cmp.Compare(b.Until.Unix(), a.Until.Unix()) }) // last raised first
	first = alarms[0].Snapshot
	for i, alarm := range alarms[1:] {
		if alarms[i].Until.Sub(alarm.Until) > model.IncidentGap {
			return first, alarm.Snapshot
		}
		if restore.IsNamedBefore(alarm.Snapshot, first) {
			first = alarm.Snapshot
		}
	}
	return first, ""
}

// lastAttack returns the first alarm with evidence in the latest series of alarms.
func lastAttack(alarms []restore.Bound) (attack restore.Bound, found bool) {
	if len(alarms) == 0 {
		return restore.Bound{}, false
	}
	first, _ := lastIncident(alarms)
	attacks := seq.Filter(alarms, func(b restore.Bound) bool { return b.HasEvidence() && !restore.IsNamedBefore(b.Snapshot, first) })
	if len(attacks) == 0 {
		return restore.Bound{}, false
	}
	return slices.MinFunc(attacks, func(a, b restore.Bound) int { return seenAt(a).Compare(seenAt(b)) }), true
}

// choresBefore names the snapshots of those alarms of one subvolume that have no evidence, and whose changes were seen before
// an attack on its share.
func choresBefore(attack restore.Bound, alarms []restore.Bound) (snapshots []string) {
	precedes := func(b restore.Bound) bool {
		if b.SeenAt.Share == attack.PinnedAt.Share && b.SeenAt.Sequence != 0 {
			return attack.PinnedAt.Reaches(b.SeenAt)
		}
		return seenAt(b).Before(seenAt(attack))
	}
	chores := seq.Filter(alarms, func(b restore.Bound) bool { return !b.HasEvidence() && precedes(b) })
	for _, b := range alarms {
		isSameChange := func(chore restore.Bound) bool { return chore.Snapshot == b.Snapshot || chore.Overlaps(b.Alarm) }
		if !b.HasEvidence() && slices.ContainsFunc(chores, isSameChange) { // a disk that was away sees it later
			snapshots = append(snapshots, b.Snapshot)
		}
	}
	return snapshots
}

// seenAt returns the time of the snapshot that raised an alarm or, if that is gone, of the alarm. The parts of a share are
// snapshotted at the same time.
func seenAt(b restore.Bound) time.Time {
	for _, s := range b.History {
		if taken, err := time.Parse(restore.SnapshotLayout, s.Name); err == nil && s.Point() == b.SeenAt {
			return taken
		}
	}
	return b.Raised()
}

// laterCandidate names a snapshot after root that may precede the attack too: one that a guard has pinned for that
// reason, or one that comes before all that the guards have seen. It returns "" if there is none.
func laterCandidate(root model.Snapshot, history []model.Snapshot, bounds []restore.Bound) (name string) {
	if i := slices.IndexFunc(bounds, func(b restore.Bound) bool { return b.Later != "" }); i >= 0 {
		return bounds[i].Later
	}
	for _, b := range bounds {
		s, found := unjudged(b, root, history)
		if !found {
			return ""
		}
		name = s.Name
	}
	return name
}

// lastGoodMoment returns the time up to which the parts of a share are presumed good, if root is its last good
// snapshot. That ends with its next snapshot, with the raising of one of the alarms, or with the snapshot that the
// guard has pinned for a part. nested is the subset of alarms that belongs to parts.
func lastGoodMoment(root model.Snapshot, history []model.Snapshot, alarms, nested []restore.Bound) time.Time {
	i := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Origin == root.Origin })
	if i+1 == len(history) {
		return time.Time{}
	}
	limits := []time.Time{history[i+1].Taken.Add(-time.Nanosecond)}
	for _, alarm := range alarms {
		if raised := alarm.Raised(); raised.After(root.Taken) {
			limits = append(limits, raised)
		}
	}
	for _, alarm := range nested {
		pinned, err := time.Parse(restore.SnapshotLayout, alarm.Snapshot)
		if err != nil {
			return time.Time{}
		}
		if !restore.IsNamedBefore(alarm.Snapshot, root.Name) { // an earlier one belongs to another incident
			limits = append(limits, pinned)
		}
	}
	return slices.MinFunc(limits, time.Time.Compare)
}

// unjudged returns the first state in the history of a share that lies within b. It may precede the change or not.
func unjudged(b restore.Bound, pinned model.Snapshot, history []model.Snapshot) (model.Snapshot, bool) {
	next, _ := b.Next()
	for _, s := range history {
		if slices.ContainsFunc(s.Pins, model.Pin.SavesState) { // the owner has rejected it
			continue
		}
		sameShare := s.Share == pinned.Share && s.Share == next.Share
		if at := s.Provenance.Sequence; sameShare && pinned.Provenance.Sequence < at && at < next.Provenance.Sequence {
			return s, true
		}
	}
	return model.Snapshot{}, false
}

// outOfReach returns the bound that would decide, if its place could be asked whether it tightens the others.
func outOfReach(bounds []restore.Bound) (restore.Bound, bool) {
	if len(bounds) == 0 {
		return restore.Bound{}, false
	}
	first, _ := lastIncident(bounds)
	loose := bounds[slices.IndexFunc(bounds, func(b restore.Bound) bool { return b.Snapshot == first })]
	end := loose.Raised().UTC().Format(restore.SnapshotLayout)
	if next, isKnown := loose.Next(); isKnown && next.Name != "" {
		end = next.Name
	}
	incident := seq.Filter(bounds, func(b restore.Bound) bool { return !restore.IsNamedBefore(b.Snapshot, first) })
	for _, b := range incident {
		isWithin := b.Snapshot != first && restore.IsNamedBefore(b.Snapshot, end)
		if b.IsOutOfReach() && isWithin && !b.FollowsAnother(incident) {
			return b, true
		}
	}
	return restore.Bound{}, false
}

// inLatestIncident returns those of the alarmed subvolumes that the latest incident has hit. The others may have months of work since.
func (r *rollingBack) inLatestIncident(alarmed []revert.Target) (hit []revert.Target) {
	changes := incident.Of(r.Inventory.Current(), r.Me)
	isCasualty := func(c incident.Change) bool { // an earlier rollback of the incident has raised its alarm
		return c.Alarms[0].NeedsOwnDecision() && c.Raised().After(changes.Latest()[0].Raised())
	}
	var others []incident.Share
	for _, t := range alarmed {
		share := incident.Share{Pool: t.PoolName, Name: t.Share}
		switch outside := changes.Outside(share); {
		case len(outside) == 0 || slices.ContainsFunc(outside, isCasualty):
			hit = append(hit, t)
		case len(outside.Open()) > 0 && !slices.Contains(others, share):
			others = append(others, share)
		}
	}
	reverted := sharetree.Arrange(hit, func(t revert.Target) (pool, name string) { return t.PoolName, t.Share })
	for _, share := range others {
		if !reverted.At(share.Pool, share.Name).IsCovered() {
			r.result.Notices = append(r.result.Notices, finding.Notice{Share: share.Name, Finding: finding.OtherIncident{Address: share.Address()}})
		}
	}
	return hit
}

// wasAttacked reports whether there is evidence for one of the open alarms of a share, or for an incident that includes it.
func (r *rollingBack) wasAttacked(share string, open []restore.Bound) bool {
	latest := incident.Of(r.Inventory.Current(), r.Me).Latest()
	return slices.ContainsFunc(open, restore.Bound.HasEvidence) || (latest.HasEvidence() && len(latest.In(share)) > 0)
}
