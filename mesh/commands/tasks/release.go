package tasks

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/state"
)

// Released is the result of Release.
type Released struct {
	Change
	Count  int      // the snapshots that the task no longer holds
	Doomed []string // in a dry run, the snapshots that would be deleted
}

// Release disables a task and deletes its local snapshots, unless they may be
// the last copy of a share. It deletes all of them or none.
func (svc *Service) Release(ctx context.Context, t state.Task, dry bool) (Released, error) {
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return Released{}, err
	}
	defer leave()
	release, err := svc.planRelease(ctx, pool, t)
	if err != nil {
		return Released{}, err
	}
	change, err := svc.setEnabled(ctx, t.Name, dry, lifecycle.Disable, false)
	if err != nil {
		return Released{}, err
	}
	if dry {
		preview := Released{Change: change}
		for _, item := range release.Doomed() {
			if catalog.HeldOnlyBy(item.Source, t.Name) {
				preview.Doomed = append(preview.Doomed, item.Name)
			}
		}
		return preview, nil
	}
	released, err := svc.Catalog.In(pool).Execute(ctx, release)
	if err != nil {
		return Released{}, catalog.Explain(t.Name, err)
	}
	err = svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(t.Name, func(t *state.Task) { t.Base = btrfs.UUID{} })
	})
	if err != nil {
		return Released{}, err
	}
	return Released{Change: change, Count: len(released)}, nil
}

// planRelease returns the plan that deletes all local snapshots of t, or the reason why one must stay.
func (svc *Service) planRelease(ctx context.Context, pool *pools.Pool, t state.Task) (catalog.Plan, error) {
	asked := svc.Now()
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return catalog.Plan{}, err
	}
	if _, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name}); running {
		return catalog.Plan{}, problem.Usage("%s is running and needs its snapshots.", t.Name).
			Hint(hint.TaskCancel.For(t.Name))
	}
	replica, _ := inv.Copy(svc.Inventory.Task(t).Route())
	if !replica.Ignored.IsZero() { // it counts only as far as a comparison shows
		replica = inventory.Copy{}
	}
	history, err := svc.Catalog.In(pool).History(ctx, t)
	if err != nil {
		return catalog.Plan{}, err
	}
	// The replica of another task may have stopped long ago, as after a drain.
	hasTheWork := func(c inventory.Copy) bool {
		mayLack := func(e catalog.Entry) bool { return e.Share == c.Share && !inv.Covers(c, e.Position()) }
		return c.ID == replica.ID || !slices.ContainsFunc(history, mayLack)
	}
	elsewhere := loss.Elsewhere(inv, asked)
	release, err := svc.Catalog.In(pool).PlanRelease(ctx, t, func(share btrfs.UUID) bool {
		// The snapshots of an earlier subvolume stay in the replica when the task moves on.
		archived := slices.Contains(replica.EarlierShares, share) && !replica.ObservedAt.Before(asked)
		return archived || elsewhere.Has(share, hasTheWork) || isContinued(elsewhere, share, history)
	})
	if err != nil {
		return catalog.Plan{}, err
	}
	refusal := release.Refusal()
	if refusal == nil {
		return release, nil
	}
	if refusal.Objection != catalog.LastCopy {
		return catalog.Plan{}, catalog.Explain(t.Name, refusal)
	}
	as := t.Share
	if _, err := pool.Share(ctx, as); err == nil {
		as += "-restored"
	}
	return catalog.Plan{}, problem.Usage("%s is gone, and the snapshots of %s may be its only copy.", t.Share, t.Name).
		Fact("no appliance confirmed an intact copy of its newest state just now").
		Hint(hint.Restore.For(t.Name).With("--at", refusal.Snapshot).With("--as", as))
}

// isContinued reports whether another subvolume has the work of all snapshots in history that were taken of share.
func isContinued(elsewhere loss.Survey, share btrfs.UUID, history []catalog.Entry) bool {
	own := seq.Filter(history, func(e catalog.Entry) bool { return e.Share == share })
	return len(own) > 0 && !slices.ContainsFunc(own, func(e catalog.Entry) bool { return !elsewhere.IsContinued(e.Position()) })
}
