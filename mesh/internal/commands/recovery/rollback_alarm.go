package recovery

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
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
func massChanges(inv *inventory.Inventory, t inventory.Task) []bound {
	var bounds []bound
	for _, alarm := range t.Alarms {
		bounds = append(bounds, bound{Alarm: alarm})
	}
	copies := slices.Clone(inv.CopiesOf(t.Share.Subvolume))
	// Until the first run after a recovery, the replica ends with a snapshot of the lost subvolume.
	if c, exists := inv.Copy(t.Route()); exists && c.Share != t.Share.Subvolume {
		copies = append(copies, c)
	}
	here, _ := inv.Member(t.Share.Appliance)
	for _, c := range append(copies, seq.Filter(here.Copies, t.Continues)...) {
		for _, alarm := range c.Alarms {
			bounds = append(bounds, bound{Alarm: alarm, copy: c, ofFormerHost: t.Continues(c)})
		}
	}
	return seq.Filter(bounds, func(b bound) bool { return b.Kind == model.MassChange })
}

// alarmedShares asks the members for their alarms, and returns the local subvolumes that have one.
func (svc *Service) alarmedShares(ctx context.Context) ([]Target, error) {
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return nil, err
	}
	var targets []Target
	for _, t := range inv.TasksOf(svc.Me) {
		if t.Kind.OfShare() && t.Phase != task.Archived && len(massChanges(inv, t)) > 0 {
			targets = append(targets, Target{Pool: t.Pool, PoolName: t.PoolName, Share: t.ShareName})
		}
	}
	return targets, nil
}

// hasMassChange reports whether the share of a local task has a mass-change alarm, according to the last reports.
func (svc *Service) hasMassChange(name string) bool {
	inv := svc.Inventory.Current()
	return slices.ContainsFunc(inv.TasksOf(svc.Me), func(t inventory.Task) bool { return t.Name == name && len(massChanges(inv, t)) > 0 })
}

// shareAlarms describes the mass changes in a share and the subvolumes inside it.
type shareAlarms struct {
	raised      bool     // there is an alarm, reversed or not
	own, nested []bound  // those that are not reversed
	notices     []Notice // about smaller changes since a reversal
}

// alarmsOf collects the alarms of a share. It compares a subvolume whose alarms are all reversed with its snapshots,
// because no guard has seen its latest changes.
func (r *rollingBack) alarmsOf(ctx context.Context, in rollbackPool, share string) (shareAlarms, error) {
	byName := map[string][]inventory.Task{}
	for _, t := range r.Inventory.Current().TasksOf(r.Me) {
		if t.Pool == in.UUID && t.Kind.OfShare() && t.Phase != task.Archived && nesting.Contains(share, t.ShareName) {
			byName[t.ShareName] = append(byName[t.ShareName], t)
		}
	}
	var found shareAlarms
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		tasks := byName[name]
		live, exists := in.shares[name]
		slices.SortStableFunc(tasks, func(a, b inventory.Task) int {
			return seq.TrueFirst(a.Share.Subvolume == live.UUID, b.Share.Subvolume == live.UUID)
		})
		bounds, err := in.boundsOf(ctx, r.Inventory.Current(), tasks)
		if err != nil {
			return shareAlarms{}, err
		}
		if len(bounds) == 0 {
			continue
		}
		found.raised = true
		var open []bound
		for _, b := range bounds {
			if !exists || !in.hasReversed(tasks[0], b) {
				open = append(open, b)
			}
		}
		rel, isNested := inside(share, name)
		var notices []Notice
		if len(open) == 0 {
			open, notices, err = in.changeSinceReversal(ctx, live.Share, r.Now())
			if err != nil {
				return shareAlarms{}, err
			}
		}
		for _, notice := range notices {
			if isNested {
				notice.Part = rel
			}
			found.notices = append(found.notices, notice)
		}
		if err := r.checkOutOfReach(in, name, open); err != nil {
			return shareAlarms{}, err
		}
		r.notePinsOfOtherHosts(tasks, open)
		altered := in.alterationOf(live.UUID)
		for i, b := range open {
			open[i] = altered.extend(b)
		}
		if isNested {
			found.nested = append(found.nested, open...)
		} else {
			found.own = open
		}
	}
	return found, nil
}

// beforeAlarm selects the snapshot of a share that precedes the last incident in it or in a subvolume inside it.
// isOpen is false if rollbacks have already reversed its mass changes.
func (r *rollingBack) beforeAlarm(
	ctx context.Context, in rollbackPool, share string, t state.Task,
) (which Selector, isOpen bool, err error) {
	alarms, err := r.alarmsOf(ctx, in, share)
	if err != nil {
		return Selector{}, false, err
	}
	if c, isHit := r.casualty(in.UUID, share); isHit && len(alarms.nested) == 0 {
		return Selector{Text: c.Snapshot}, true, nil
	}
	open := slices.Concat(alarms.own, alarms.nested)
	switch isNamed := len(r.req.Shares) > 0; {
	case !alarms.raised:
		return Selector{}, false, errNoAlarm("neither " + share + " nor a subvolume in it").Hint(shell.Command("btrmesh snapshot list %s", share))
	case len(open) == 0:
		r.addUnchanged(in, in.shares[share], "", alarms.notices...)
		return Selector{}, false, nil
	case !isNamed && len(alarms.own) == 0: // the subvolumes inside it have their own turn
		return Selector{}, false, nil
	}
	first, earlier := lastIncident(open)
	if earlier != "" {
		r.result.Notices = append(r.result.Notices, Notice{Kind: EarlierAlarm, Share: share, Snapshot: earlier})
	}
	which = Selector{Text: first}
	history := in.finder.history(t.ShareUUID, in.finder.siblingsOf(t))
	if root, found := which.find(history); found {
		deciding := seq.Filter(alarms.own, func(b bound) bool { return b.Snapshot == root.Name })
		r.noteEarlierStart(share, deciding)
		if later := laterCandidate(root, history, deciding); later != "" {
			r.result.Notices = append(r.result.Notices, Notice{Kind: UnjudgedSnapshot, Share: share, Snapshot: later})
		}
		which.partsUntil = lastGoodMoment(root, history, open, alarms.nested)
		return which, true, nil
	}
	// The alarm belongs to a nested subvolume with its own schedule.
	if which.Before, err = time.Parse(snapshotLayout, first); err != nil {
		return Selector{}, false, control.Errorf(control.CodeSnapshotNotFound, "%s has no snapshot %.40q.", share, first)
	}
	which.partsUntil = which.Before
	return which, true, nil
}

// checkOutOfReach fails if a place that cannot be searched has pinned a state that may be the last before an attack on
// a subvolume. It only adds a notice if the owner has accepted that, or expects the place to be away.
func (r *rollingBack) checkOutOfReach(in rollbackPool, share string, open []bound) error {
	newer, found := outOfReach(open)
	if !found {
		return nil
	}
	inv := in.finder.reported()
	c := newer.copy
	place := r.Peers.NameOf(c.ID.Holder) + ":" + c.PoolName
	if writer, _ := inv.Writer(c.Route()); writer.IsExcused() || r.req.AllowMissing {
		r.result.Notices = append(r.result.Notices, Notice{Kind: PinOutOfReach, Share: share, Snapshot: newer.Snapshot, Appliance: place})
		return nil
	}
	e := control.Errorf(control.CodePeerUnreachable,
		"%s has pinned snapshot %s of %s, which is newer than any other pin. Nothing was changed.", place, newer.Snapshot, share)
	return withGaps(e, in.finder.gapsAt(c.ID.Holder, c.PoolName)).
		Fact("bring that place back and repeat the command; with --allow-missing, it uses an older snapshot")
}

// noteEarlierStart names an older snapshot if a few changes before the chosen one may be work or the start of the attack.
func (r *rollingBack) noteEarlierStart(share string, bounds []bound) {
	for _, b := range bounds {
		if b.Earlier != "" {
			r.result.Notices = append(r.result.Notices, Notice{Kind: EarlierStart, Share: share, Snapshot: b.Earlier, Count: int(b.EarlierLost)})
			return
		}
	}
}

// laterCandidate names a snapshot after root that may precede the attack too: one that a guard has pinned for that
// reason, or one that comes before all that the guards have seen. It returns "" if there is none.
func laterCandidate(root model.Snapshot, history []model.Snapshot, bounds []bound) (name string) {
	if i := slices.IndexFunc(bounds, func(b bound) bool { return b.Later != "" }); i >= 0 {
		return bounds[i].Later
	}
	for _, b := range bounds {
		s, found := b.unjudged(root, history)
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
func lastGoodMoment(root model.Snapshot, history []model.Snapshot, alarms, nested []bound) time.Time {
	i := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Origin == root.Origin })
	if i+1 == len(history) {
		return time.Time{}
	}
	limits := []time.Time{history[i+1].Taken.Add(-time.Nanosecond)}
	for _, alarm := range alarms {
		if raised := alarm.raised(); raised.After(root.Taken) {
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

// lastIncident returns the snapshot that precedes the latest series of alarms. earlier names the snapshot of an
// alarm before that series, if there is one.
func lastIncident(alarms []bound) (first, earlier string) {
	alarms = slices.Clone(alarms)
	slices.SortFunc(alarms, func(a, b bound) int { return cmp.Compare(b.Until.Unix(), a.Until.Unix()) }) // last raised first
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
