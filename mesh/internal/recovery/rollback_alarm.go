package recovery

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/model"
	"btrmesh/internal/nesting"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/peers"
	"btrmesh/state"
	"btrmesh/state/task"
)

// incidentGap is the longest time between two alarms of one incident.
const incidentGap = 30 * time.Hour

func errNoAlarm(subject string) *control.Error {
	return control.Errorf(control.CodeSnapshotNotFound, "%s has a mass-change alarm. Choose a time with --to instead.", subject).
		Fact("an alarm that was acknowledged no longer counts")
}

// massChanges returns the mass-change alarms of the share of a local task, wherever they were raised.
func massChanges(inv *inventory.Inventory, t inventory.Task) []model.Alarm {
	alarms := slices.Clone(t.Alarms)
	for _, c := range inv.CopiesOf(t.Share.Subvolume) {
		alarms = append(alarms, c.Alarms...)
	}
	// Until the first run after a recovery, the replica ends with a snapshot of the lost subvolume.
	if c, exists := inv.Copy(t.Route()); exists && c.Share != t.Share.Subvolume {
		alarms = append(alarms, c.Alarms...)
	}
	return seq.Filter(alarms, func(a model.Alarm) bool { return a.Kind == model.MassChange })
}

// alarmedShares asks the members for their alarms, and returns the local subvolumes that have one.
func (svc *Service) alarmedShares(ctx context.Context) ([]Target, error) {
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return nil, err
	}
	var targets []Target
	for _, t := range svc.Inventory.ReportOf(svc.Me).Tasks {
		if t.Kind.OfShare() && t.Phase != task.Archived && len(massChanges(inv, t)) > 0 {
			targets = append(targets, Target{Pool: t.Pool, PoolName: t.PoolName, Share: t.ShareName})
		}
	}
	return targets, nil
}

// beforeAlarm selects the snapshot of a share that precedes the last incident in it or in a subvolume inside it.
// isOpen is false if rollbacks have already reversed its mass changes.
func (r *rollingBack) beforeAlarm(in rollbackPool, share string, t state.Task) (which Selector, isOpen bool, err error) {
	inv := r.Inventory.Current()
	isNamed := len(r.req.Shares) > 0
	var open, nested []model.Alarm
	var ownOpen, anyAlarm bool
	for _, inner := range r.Inventory.ReportOf(r.Me).Tasks {
		if inner.Pool != in.UUID || !inner.Kind.OfShare() || inner.Phase == task.Archived || !nesting.Contains(share, inner.ShareName) {
			continue
		}
		for _, alarm := range massChanges(inv, inner) {
			anyAlarm = true
			if in.hasReversed(inner, alarm) {
				continue
			}
			open = append(open, alarm)
			if inner.ShareName == share {
				ownOpen = true
			} else {
				nested = append(nested, alarm)
			}
		}
	}
	switch {
	case !anyAlarm:
		return Selector{}, false, errNoAlarm("neither " + share + " nor a subvolume in it").Hint(shell.Command("btrmesh snapshot list %s", share))
	case len(open) == 0:
		r.addUnchanged(in, in.shares[share])
		return Selector{}, false, nil
	case !isNamed && !ownOpen: // the subvolumes inside it have their own turn
		return Selector{}, false, nil
	}
	first, earlier := lastIncident(open)
	if earlier != "" {
		r.result.Notices = append(r.result.Notices, Notice{Kind: EarlierAlarm, Share: share, Snapshot: earlier})
	}
	which = Selector{Text: first}
	history := in.finder.history(t.ShareUUID, in.finder.siblingsOf(t))
	if root, found := which.find(history); found {
		which.partsUntil = lastGoodMoment(root, history, open, nested)
		return which, true, nil
	}
	// The alarm belongs to a nested subvolume with its own schedule.
	if which.Before, err = time.Parse(snapshotLayout, first); err != nil {
		return Selector{}, false, control.Errorf(control.CodeSnapshotNotFound, "%s has no snapshot %.40q.", share, first)
	}
	which.partsUntil = which.Before
	return which, true, nil
}

// lastGoodMoment returns the time up to which the parts of a share are presumed good, if root is its last good
// snapshot. That ends with its next snapshot, with the raising of one of the alarms, or with the snapshot that the
// guard has pinned for a part. nested is the subset of alarms that belongs to parts.
func lastGoodMoment(root model.Snapshot, history []model.Snapshot, alarms, nested []model.Alarm) time.Time {
	i := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Origin == root.Origin })
	if i+1 == len(history) {
		return time.Time{}
	}
	limits := []time.Time{history[i+1].Taken.Add(-time.Nanosecond)}
	for _, alarm := range alarms {
		if raised := alarm.Until.Add(-model.GuardPinDuration); raised.After(root.Taken) {
			limits = append(limits, raised)
		}
	}
	for _, alarm := range nested {
		pinned, err := time.Parse(snapshotLayout, alarm.Snapshot)
		if err != nil {
			return time.Time{}
		}
		if !isNamedBefore(alarm.Snapshot, root.Name) { // an earlier one belongs to another incident
			limits = append(limits, pinned)
		}
	}
	return slices.MinFunc(limits, time.Time.Compare)
}

// hasReversed reports whether the share of t has been rolled back past the mass change of an alarm.
func (in rollbackPool) hasReversed(t inventory.Task, alarm model.Alarm) bool {
	share := t.Share.Subvolume
	last, found := in.reversions.Last(share)
	if _, isPending := in.reversions.Pending(share); isPending {
		return false
	}
	if !found { // only the holder of an alarm can tell whether a swap has reversed it
		return alarm.Reversed && t.Drift == ""
	}
	history := in.finder.history(share, in.finder.tasksWhere(func(other state.Task) bool { return other.ShareUUID == share }))
	if s, isListed := (Selector{Text: alarm.Snapshot}).find(history); isListed {
		staysAfterSwap := alarm.Reversed && s.Share != share && last.Rollback.Share == share
		return staysAfterSwap || last.Rollback.Reverses(share, s)
	}
	return alarm.Reversed // its holder is offline
}

// lastIncident returns the snapshot that precedes the latest series of alarms. earlier names the snapshot of an
// alarm before that series, if there is one.
func lastIncident(alarms []model.Alarm) (first, earlier string) {
	alarms = slices.Clone(alarms)
	slices.SortFunc(alarms, func(a, b model.Alarm) int { return cmp.Compare(b.Until.Unix(), a.Until.Unix()) }) // last raised first
	first = alarms[0].Snapshot
	for i, alarm := range alarms[1:] {
		if alarms[i].Until.Sub(alarm.Until) > incidentGap {
			return first, alarm.Snapshot
		}
		if isNamedBefore(alarm.Snapshot, first) {
			first = alarm.Snapshot
		}
	}
	return first, ""
}

// isNamedBefore reports whether the name of a snapshot denotes an earlier time than another. Within a second,
// the first name has no fraction.
func isNamedBefore(name, other string) bool {
	return strings.TrimSuffix(name, "Z") < strings.TrimSuffix(other, "Z")
}
