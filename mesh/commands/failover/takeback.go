package failover

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// UndoHandover returns the work of making shares writable again. The name of a part selects its whole handover. No names mean all
// shares that have not been taken over. A zero target means any.
func (svc *Service) UndoHandover(target certs.ID, names []string) revert.Work {
	job := revert.NewJob("takeback", names, target)
	return svc.Reverts.NewWork(job, func(ctx context.Context, p restore.Progress, dry bool) (revert.Changes, error) {
		svc.Inventory.Expire()
		inv, err := svc.Inventory.Refresh(ctx, peers.SurveyTime)
		if err != nil {
			return revert.Changes{}, err
		}
		own := sharetree.Of(inv).On(svc.Me)
		stopped := svc.stopPending(own, target, names, dry)
		table, err := state.Read(svc.Store, shares.Read)
		if err != nil {
			return revert.Changes{}, err
		}
		frozen, others, err := toTakeBack(own, table, target, names)
		if err != nil {
			return revert.Changes{}, err
		}
		var result revert.Changes
		for _, t := range stopped {
			if !slices.ContainsFunc(frozen, func(begun state.Task) bool { return begun.Name == t.Name }) {
				result.Shares = append(result.Shares, revert.Change{Share: t.Share, Pool: t.PoolName, Task: t.Name})
			}
		}
		for _, s := range others {
			if !slices.ContainsFunc(stopped, func(t state.Task) bool { return isRootOf(t, s) }) {
				result.Shares = append(result.Shares, revert.Change{Share: s.Name, Pool: s.PoolName, Unchanged: true})
			}
		}
		for _, t := range frozen {
			p.Step("%s: undoing the handover", t.Share)
			result.Shares = append(result.Shares, svc.takeBack(ctx, t, dry))
		}
		return result, result.Failure()
	})
}

// stopPending stops the selected handovers that have not begun, and returns their outermost tasks.
func (svc *Service) stopPending(own []*sharetree.Share, target certs.ID, names []string, dry bool) []state.Task {
	named := sharetree.Select(own, names...)
	return svc.pending.stop(func(t state.Task) bool {
		isNamed := len(names) == 0 || slices.ContainsFunc(named, func(s *sharetree.Share) bool { return isRootOf(t, s) })
		return isNamed && cmp.Or(target, t.Target) == t.Target
	}, dry)
}

// isRootOf reports whether t copies s or a share around it.
func isRootOf(t state.Task, s *sharetree.Share) bool {
	return slices.ContainsFunc(append(s.Around(), s), func(outer *sharetree.Share) bool { return outer.Subvolume == t.ShareUUID })
}

// toTakeBack returns the outermost task of each selected handover, and the named shares that are in none.
func toTakeBack(
	own []*sharetree.Share, table shares.Table, target certs.ID, names []string,
) (roots []state.Task, others []*sharetree.Share, err error) {
	frozen := seq.Filter(table.Tasks, func(t state.Task) bool {
		isFrozen := lifecycle.PhaseOf(t).InHandover() || table.Of(t).Role == shares.TakingBack
		return isFrozen && cmp.Or(target, t.Target) == t.Target
	})
	slices.SortStableFunc(frozen, func(a, b state.Task) int { return cmp.Compare(a.Share, b.Share) })
	frozenAmong := func(among []*sharetree.Share, keep func(sharetree.Link) bool) []state.Task {
		return seq.Filter(frozen, func(t state.Task) bool {
			isOfTask := func(l sharetree.Link) bool { return l.Name == t.Name && keep(l) }
			return slices.ContainsFunc(among, func(s *sharetree.Share) bool { return slices.ContainsFunc(s.Links(), isOfTask) })
		})
	}
	var selected []state.Task
	if len(names) == 0 {
		selected = frozenAmong(own, func(l sharetree.Link) bool { return !l.IsTakenOver() })
	}
	if len(names) == 0 && len(selected) == 0 { // their refusals explain why nothing changes
		selected = frozen
	}
	for _, name := range names {
		called := sharetree.Select(own, name)
		found := slices.Concat(frozenAmong(called, func(sharetree.Link) bool { return true }), sharetree.TasksCalled(frozen, name))
		switch {
		case len(found) > 0:
			selected = append(selected, found...)
		case len(called) > 0:
			others = append(others, called[0])
		default:
			return nil, nil, problem.Errorf(problem.CodeShareNotFound, "no share %q has a task here.", name).Hint(hint.Status)
		}
	}
	for _, t := range frozen {
		goesWith := func(other state.Task) bool { return other.Name == t.Name || table.InSameHandover(t, other) }
		if slices.ContainsFunc(selected, goesWith) && !slices.ContainsFunc(roots, goesWith) {
			roots = append(roots, t)
		}
	}
	return roots, others, nil
}

func (svc *Service) takeBack(ctx context.Context, t state.Task, dry bool) revert.Change {
	change := revert.Change{Share: t.Share, Pool: t.PoolName, Task: t.Name}
	if change.Err = svc.checkTakeBack(ctx, t); change.Err != nil {
		return change
	}
	undone, err := svc.Tasks.TakeBack(ctx, t, dry)
	change.Nested = len(undone.Nested)
	// It may have been undone together with the share around it.
	change.Unchanged = err != nil && problem.AsError(err).Code == problem.CodeNotHandedOver
	if !change.Unchanged {
		change.Err = err
	}
	return change
}
