package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/model"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// holdParent makes a task hold a snapshot that its replica has, and reports whether there is one. If that
// replica is behind, another holder sends such a snapshot as an increment.
func (svc *Service) holdParent(ctx context.Context, pool *pools.Pool, f *finder, replica *shelf, task string, p progress) (bool, error) {
	local, err := svc.Catalog.In(pool).SourceSnapshots(ctx)
	if err != nil {
		return false, fmt.Errorf("list the snapshots in pool %s: %w", pool.Name, err)
	}
	for _, wanted := range slices.Backward(f.records(replica)) {
		if !wanted.IsUnmodified() {
			continue
		}
		if i := slices.IndexFunc(local, func(e catalog.Entry) bool { return e.Origin == wanted.Origin }); i >= 0 {
			return true, pool.HoldSnapshot(ctx, local[i].Source, task)
		}
		copies := f.copiesOf(wanted.Origin)
		i := slices.IndexFunc(copies, func(c storedCopy) bool {
			return c.isIntact() && c.shelf != nil && c.shelf != replica && hasParentFor(c.shelf, local)
		})
		if i < 0 {
			continue
		}
		c := copies[i]
		order := places.Order{Replica: c.shelf.Replica, Name: c.Name, Origin: c.Origin, Into: pool, Increment: true, Progress: p.count}
		err := svc.Holders.OfCopy(c.shelf.Copy).Fetch(ctx, order, func(got receive.Received) error {
			return svc.holdBase(ctx, pool, c.Snapshot, got, task)
		})
		if !errors.Is(err, places.ErrUnreadable) {
			return err == nil, err
		}
		f.noteUnreadable(c)
	}
	return false, nil
}

// hasParentFor reports whether a replica has one of the local snapshots, so that it can send another as an increment.
func hasParentFor(at *shelf, local []catalog.Entry) bool {
	return slices.ContainsFunc(at.snapshots, func(s places.Snapshot) bool {
		return slices.ContainsFunc(local, func(e catalog.Entry) bool { return e.Origin == s.Origin })
	})
}

// continueReplicas prepares the next runs of a lost share that b has restored under its own name. The restore
// fetched one snapshot, which the other targets may lack.
//
// The share is complete by now, so a failure is only logged. The task's next run then asks for a full send.
func (b *builder) continueReplicas(ctx context.Context, result built, p progress) []Notice {
	var notices []Notice
	for _, one := range result.placed {
		if one.madeFrom.IsZero() { // see NotAnAncestor
			continue
		}
		for _, t := range b.finder.tasksOf(one.snapshot) {
			isFull, err := b.continueReplica(ctx, t, p)
			if err != nil {
				b.Log.Warn("no parent provided", "task", t.Name, "err", err)
			} else if isFull {
				notices = append(notices, Notice{Kind: NoCommonSnapshot, Task: t.Name})
			}
		}
	}
	return notices
}

// continueReplica gives t a parent for its next run, or else requests a full run.
func (b *builder) continueReplica(ctx context.Context, t state.Task, p progress) (isFull bool, err error) {
	i := slices.IndexFunc(b.finder.shelves, func(s *shelf) bool { return s.isWrittenBy(t) })
	if i < 0 || !t.Enabled || model.IsVault(t.TargetPool) { // a vault needs no parent
		return false, nil
	}
	replica := b.finder.shelves[i]
	isListed := len(b.finder.load(replica)) > 0 && len(replica.gaps) == 0 && !replica.Unlisted
	if !isListed || replica.Copy.State != inventory.Intact { // a full run would also pass over a modification
		return false, nil
	}
	hasParent, err := b.holdParent(ctx, b.pool, b.finder, replica, t.Name, p)
	if err != nil || hasParent {
		return false, err
	}
	return true, b.Tasks.RequestFull(t.Name)
}
