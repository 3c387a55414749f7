package source

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// maxMatchedFiles limits the changed files that are matched against patterns. The rest count as left out.
const maxMatchedFiles = 100_000

// HasPresentState reports whether the place of a task is known to have its subvolume as it is now. It does not contact the
// place. The place may lack the changes that the filtered tasks copy.
func (svc *Service) HasPresentState(ctx context.Context, task string, filtered []state.Task) (bool, error) {
	t, err := state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(task) })
	if err != nil {
		return false, fmt.Errorf("read task %s: %w", task, err)
	}
	if t.Base.IsZero() || svc.isBaseInDoubt(t) {
		return false, nil
	}
	if lifecycle.KindOf(t) == lifecycle.Relay {
		endsAtBase := func(c inventory.Copy) bool { return c.ID.Pool == t.Pool && c.Snapshot == t.Base }
		return slices.ContainsFunc(svc.Inventory.ReportOf(svc.Me).Copies, endsAtBase), nil
	}
	pool, leave, err := svc.Pools.Look(ctx, svc.Pools.Of(t.Pool, t.PoolName))
	if err != nil {
		return false, err
	}
	defer leave()
	found, err := svc.Catalog.In(pool).Find(ctx, t)
	if err != nil {
		return false, err
	}
	share := found.Subvolume
	snapshots, err := pool.SnapshotsOf(ctx, share.UUID)
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(snapshots, func(snap btrfs.Snapshot) bool { return snap.Origin == t.Base })
	if i < 0 { // another subvolume has replaced the share
		return false, nil
	}
	if len(filtered) > 0 {
		return svc.takeAllChanges(ctx, pool, share, snapshots[i], t, filtered)
	}
	changed, err := pool.Generation(ctx, share)
	if err != nil {
		return false, err
	}
	return changed <= snapshots[i].OTransID, nil
}

// isBaseInDoubt reports whether the last report of the place of t denies that it has the last snapshot intact.
func (svc *Service) isBaseInDoubt(t state.Task) bool {
	inv := svc.Inventory.Current()
	entry := svc.Inventory.Task(t)
	held, _ := inv.Copy(entry.Route())
	entry.Failing = false // NeedsRun leaves a failing task to its retries
	return held.State == inventory.Damaged || health.NeedsRun(inv, entry)
}

// takeAllChanges reports whether each file that t would send after base passes the patterns of one of the filtered tasks.
func (svc *Service) takeAllChanges(
	ctx context.Context, pool *pools.Pool, share btrfs.Share, base btrfs.Snapshot, t state.Task, filtered []state.Task,
) (bool, error) {
	left, count, err := pool.Changed(ctx, share, base, maxMatchedFiles)
	if err != nil {
		return false, err
	}
	for _, other := range filtered {
		filter, err := shares.FilterOf(ctx, svc.Store, pool, other.Settings, share)
		if err != nil {
			return false, err
		}
		top := filter.Top()
		left = slices.DeleteFunc(left, func(f btrfs.ChangedFile) bool { return f.Path == "" || !top.At(f.Path).IsIgnored() })
	}
	own, err := shares.FilterOf(ctx, svc.Store, pool, t.Settings, share)
	if err != nil {
		return false, err
	}
	top := own.Top()
	isWanted := func(f btrfs.ChangedFile) bool { return !top.At(f.Path).IsIgnored() }
	return count <= maxMatchedFiles && !slices.ContainsFunc(left, isWanted), nil
}
