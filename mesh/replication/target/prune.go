package target

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// prune applies the task's retention policy and the grant's minimum age to the replica, once the guard has
// reviewed it.
func (r *receiving) prune(ctx context.Context) error {
	replica, err := r.svc.Guard.Review(ctx, r.pool, r.replicaID())
	if err != nil || len(replica.Snapshots) == 0 || r.lacksPins {
		return err
	}
	keep, err := plan.ParseKeep(r.offer.Keep)
	if err != nil {
		return err
	}
	keep.MinAge = r.grant.MinKeep
	newest := replica.Snapshots[len(replica.Snapshots)-1]
	if cmp.Or(newest.Lineage, newest.ShareUUID) != cmp.Or(r.offer.Lineage, r.offer.ShareUUID) {
		return nil // the run failed, and its policy is that of an unrelated share
	}
	allCurrent := func() (time.Time, time.Duration) { return r.svc.Inventory.AllCurrent(r.in.Peer(), r.offer.Pool) }
	if err := r.svc.Catalog.In(r.pool).CountDays(ctx, replica.Source, allCurrent); err != nil { // a full pool needs its retention
		r.svc.Log.Warn("deleted files not expired", "pool", r.pool.Name, "err", err)
	}
	deleted, err := r.svc.Catalog.In(r.pool).PruneReplica(ctx, replica, keep, r.base())
	for _, e := range deleted {
		event.SnapshotPruned(r.offer.Task, r.offer.Share, e.Name).Publish(r.svc.Log)
	}
	if err != nil {
		return err
	}
	return r.pruneParts(ctx, r.svc.Catalog.In(r.pool).PruneNext(deleted, newest.Snapshot))
}

// pruneParts prunes the replicas that have a result of [catalog.Pool.PruneNext].
func (r *receiving) pruneParts(ctx context.Context, parts map[btrfs.UUID]bool) error {
	if len(parts) == 0 {
		return nil
	}
	replicas, err := r.svc.Inventory.List(ctx)
	if err != nil {
		return err
	}
	var due []inventory.Replica
	var prunings []catalog.Pruning
	for _, nested := range replicas.Items {
		isOfSource := nested.ID.Source == r.in.Peer() && nested.ID.Pool == r.pool.UUID
		hasPart := slices.ContainsFunc(nested.Entries, func(e catalog.Entry) bool { return parts[e.Origin] })
		if !isOfSource || !hasPart {
			continue
		}
		pruning, isDue, err := r.pruningOf(ctx, nested)
		if err != nil {
			return fmt.Errorf("prune %s: %w", nested.Name, err)
		}
		if isDue {
			due = append(due, nested)
			prunings = append(prunings, pruning)
		}
	}
	return r.pruneNested(ctx, due, prunings)
}

// pruningOf returns the policy of the last run of a replica. It leaves pruning to a run in progress, which
// may build on an older snapshot.
func (r *receiving) pruningOf(ctx context.Context, nested inventory.Replica) (_ catalog.Pruning, isDue bool, _ error) {
	keep, unknown := plan.ParseKeep(nested.Label.Keep)
	r.svc.postponed.Store(nested.ID, true) // first, because the run may end at any moment
	_, receiving := r.svc.Runs.Get(runs.Key{Side: state.Receive, Peer: nested.ID.Source, Task: nested.Record.Task})
	if unknown != nil || receiving {
		return catalog.Pruning{}, false, nil //nolint:nilerr // nothing is deleted until the source sends a policy
	}
	r.svc.postponed.Delete(nested.ID)
	keep.MinAge = r.grant.MinKeep
	replica, err := r.svc.Guard.Review(ctx, r.pool, nested.ID)
	return catalog.Pruning{Replica: replica, Keep: keep, Base: nested.Record.Snapshot}, len(replica.Snapshots) > 0, err
}

// pruneNested carries out the prunings that correspond to some replicas, and continues with their own parts.
func (r *receiving) pruneNested(ctx context.Context, replicas []inventory.Replica, prunings []catalog.Pruning) error {
	pool := r.svc.Catalog.In(r.pool)
	plans, err := pool.PlanPruning(ctx, prunings)
	if err != nil {
		return fmt.Errorf("prune nested subvolumes: %w", err)
	}
	var all []catalog.Entry
	for i, nested := range replicas {
		deleted, err := pool.Execute(ctx, plans[i])
		for _, e := range deleted {
			event.SnapshotPruned(nested.Record.Task, nested.Share, e.Name).Publish(r.svc.Log)
		}
		if err != nil {
			return fmt.Errorf("prune %s: %w", nested.Name, err)
		}
		all = append(all, deleted...)
	}
	return r.pruneParts(ctx, pool.PruneNext(all, btrfs.UUID{}))
}
