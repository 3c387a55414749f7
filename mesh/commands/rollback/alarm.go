package rollback

import (
	"context"
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

func errNoAlarm(subject string) *problem.Error {
	return problem.Errorf(problem.CodeSnapshotNotFound, "%s has a mass-change alarm. Choose a time%s instead.", subject,
		phrase.ForTerminal(" with --to")).
		Fact("an alarm that was acknowledged no longer counts")
}

// alarmedShares asks the members for their alarms, and returns the local subvolumes that have one.
func (svc *Service) alarmedShares(ctx context.Context) ([]revert.Target, error) {
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return nil, err
	}
	var targets []revert.Target
	for _, t := range inv.TasksOf(svc.Me) {
		if t.Kind.OfShare() && t.Phase != task.Archived && len(restore.MassChanges(inv, t)) > 0 {
			targets = append(targets, revert.Target{Pool: t.Pool, PoolName: t.PoolName, Share: t.ShareName})
		}
	}
	return targets, nil
}

// shareAlarms describes the mass changes in a share and the subvolumes inside it.
type shareAlarms struct {
	raised      bool             // there is an alarm, reversed or not
	own, nested []restore.Bound  // those that are not reversed
	notices     []finding.Notice // about smaller changes since a reversal
}

// alarmsOf collects the alarms of a share. It compares a subvolume whose alarms are all reversed with its snapshots,
// because no guard has seen its latest changes.
func (r *rollingBack) alarmsOf(ctx context.Context, in rollbackPool, share string) (shareAlarms, error) {
	inPool := seq.Filter(r.Inventory.Current().TasksOf(r.Me), func(t inventory.Task) bool {
		return t.Pool == in.UUID && t.Kind.OfShare() && t.Phase != task.Archived
	})
	root := sharetree.InPool(inPool, func(t inventory.Task) string { return t.ShareName }).At(share)
	subvolumes := root.Parts()
	if len(root.Items) > 0 {
		subvolumes = slices.Insert(subvolumes, 0, root)
	}
	allBounds := make([][]restore.Bound, len(subvolumes))
	for i, node := range subvolumes {
		var err error
		if allBounds[i], err = in.boundsOf(ctx, r.Inventory.Current(), in.liveFirst(node)); err != nil {
			return shareAlarms{}, err
		}
	}
	attack, wasAttacked := lastAttack(slices.Concat(allBounds...))
	var found shareAlarms
	for n, node := range subvolumes {
		name := node.Name
		tasks := in.liveFirst(node)
		live, exists := in.shares[name]
		bounds := allBounds[n]
		if chores := choresBefore(attack, bounds); wasAttacked && len(chores) > 0 {
			bounds = seq.Filter(bounds, func(b restore.Bound) bool { return !slices.Contains(chores, b.Snapshot) })
			if node == root || len(r.req.Shares) > 0 { // otherwise the part has its own turn
				r.result.Notices = append(r.result.Notices, finding.Notice{Share: name, Finding: finding.EarlierAlarm{Snapshot: chores[0]}})
			}
		}
		if len(bounds) == 0 {
			continue
		}
		found.raised = true
		var open []restore.Bound
		for _, b := range bounds {
			if !exists || !in.hasReversed(tasks[0], b) {
				open = append(open, b)
			}
		}
		isNested := node != root
		var notices []finding.Notice
		if len(open) == 0 {
			var err error
			if open, notices, err = in.changeSinceReversal(ctx, live.Share, r.Now()); err != nil {
				return shareAlarms{}, err
			}
		}
		for _, notice := range notices {
			if isNested {
				notice.Part = root.PathTo(node)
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

// liveFirst returns the tasks of a name, beginning with those of the subvolume that has it now.
func (in rollbackPool) liveFirst(node *sharetree.Node[inventory.Task]) []inventory.Task {
	live := in.shares[node.Name]
	tasks := slices.Clone(node.Items)
	slices.SortStableFunc(tasks, func(a, b inventory.Task) int {
		return seq.TrueFirst(a.Share.Subvolume == live.UUID, b.Share.Subvolume == live.UUID)
	})
	return tasks
}

// BeforeAlarm selects the snapshot of a share that precedes the last incident in it or in a subvolume inside it.
// isOpen is false if rollbacks have already reversed its mass changes.
func (r *rollingBack) beforeAlarm(
	ctx context.Context, in rollbackPool, share string, t state.Task,
) (which destination, isOpen bool, err error) {
	alarms, err := r.alarmsOf(ctx, in, share)
	if err != nil {
		return destination{}, false, err
	}
	if c, isHit := r.casualty(in.UUID, share); isHit && len(alarms.nested) == 0 {
		return destination{Text: c.Snapshot}, true, nil
	}
	open := slices.Concat(alarms.own, alarms.nested)
	switch isNamed := len(r.req.Shares) > 0; {
	case !alarms.raised:
		return destination{}, false, errNoAlarm("neither " + share + " nor a subvolume in it").
			Hint(hint.SnapshotList.For(share))
	case len(open) == 0:
		r.addUnchanged(in, in.shares[share], "", alarms.notices...)
		return destination{}, false, nil
	case !isNamed && len(alarms.own) == 0: // the subvolumes inside it have their own turn
		return destination{}, false, nil
	}
	first, earlier := lastIncident(open)
	if earlier != "" {
		r.result.Notices = append(r.result.Notices, finding.Notice{Share: share, Finding: finding.EarlierAlarm{Snapshot: earlier}})
	}
	which = destination{Text: first, isAttack: r.wasAttacked(share, open)}
	history := in.finder.HistoryOf(t.ShareUUID, in.finder.SiblingsOf(t))
	if root, found := which.Find(history); found {
		deciding := seq.Filter(alarms.own, func(b restore.Bound) bool { return b.Snapshot == root.Name })
		r.noteEarlierStart(share, deciding)
		if later := laterCandidate(root, history, deciding); later != "" {
			r.result.Notices = append(r.result.Notices, finding.Notice{Share: share, Finding: finding.UnjudgedSnapshot{Snapshot: later}})
		}
		which.PartsUntil = lastGoodMoment(root, history, open, alarms.nested)
		return which, true, nil
	}
	// The alarm belongs to a nested subvolume with its own schedule.
	if which.Before, err = time.Parse(restore.SnapshotLayout, first); err != nil {
		return destination{}, false, problem.Errorf(problem.CodeSnapshotNotFound, "%s has no snapshot %.40q.", share, first)
	}
	which.PartsUntil = which.Before
	return which, true, nil
}

// checkOutOfReach fails if a place that cannot be searched has pinned a state that may be the last before an attack on
// a subvolume. It only adds a notice if the owner has accepted that, or has archived the task of that place.
func (r *rollingBack) checkOutOfReach(in rollbackPool, share string, open []restore.Bound) error {
	newer, found := outOfReach(open)
	if !found {
		return nil
	}
	inv := in.finder.Reported()
	c := newer.Copy
	place := r.Peers.NameOf(c.ID.Holder) + ":" + c.PoolName
	if writer, _ := inv.Writer(c.Route()); writer.Phase == task.Archived || r.req.AllowMissing {
		r.result.Notices = append(r.result.Notices, finding.Notice{Share: share, Finding: finding.PinOutOfReach{
			Snapshot: newer.Snapshot, Place: place,
		}})
		return nil
	}
	e := problem.Errorf(problem.CodePeerUnreachable,
		"%s has pinned snapshot %s of %s, which is newer than any other pin. Nothing was changed.",
		phrase.PlaceAt(place), phrase.Snapshot(newer.Snapshot), share)
	return restore.WithGaps(e, in.finder.GapsAt(c.ID.Holder, c.PoolName)).
		Fact("bring that place back and repeat the command; %s, it uses an older snapshot",
			phrase.Option("with --allow-missing", "if you allow missing parts"))
}

// noteEarlierStart names an older snapshot if a few changes before the chosen one may be work or the start of the attack.
func (r *rollingBack) noteEarlierStart(share string, bounds []restore.Bound) {
	for _, b := range bounds {
		if b.Earlier != "" {
			r.result.Notices = append(r.result.Notices, finding.Notice{Share: share, Finding: finding.EarlierStart{
				Snapshot: b.Earlier, Count: int(b.EarlierLost),
			}})
			return
		}
	}
}
