package target

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/support/event"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// prune applies the task's retention policy and the grant's minimum age to the replica, once the guard has
// reviewed it.
func (r *receiving) prune(ctx context.Context) error {
	replica, err := r.svc.Guard.Review(ctx, r.pool, r.replicaID())
	if err != nil || len(replica.Snapshots) == 0 {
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
	deleted, err := r.svc.Catalog.In(r.pool).PruneReplica(ctx, replica, keep, r.base())
	for _, e := range deleted {
		event.SnapshotPruned(r.offer.Task, r.offer.Share, e.Name).Publish(r.svc.Log)
	}
	if err != nil {
		return err
	}
	return r.pruneParts(ctx, deleted)
}

// pruneParts prunes the replicas that kept snapshots only as parts of those that were deleted.
func (r *receiving) pruneParts(ctx context.Context, deleted []catalog.Entry) error {
	parts := map[btrfs.UUID]bool{} // by origin
	for _, e := range deleted {
		for _, part := range e.Provenance.RequiredParts() {
			parts[part.Snapshot] = true
		}
	}
	if len(parts) == 0 {
		return nil
	}
	replicas, err := r.svc.Inventory.List(ctx)
	if err != nil {
		return err
	}
	for _, nested := range replicas.Items {
		isOfSource := nested.ID.Source == r.in.Peer() && nested.ID.Pool == r.pool.UUID
		hasPart := slices.ContainsFunc(nested.Entries, func(e catalog.Entry) bool { return parts[e.Origin] })
		if !isOfSource || !hasPart {
			continue
		}
		if err := r.pruneNested(ctx, nested); err != nil {
			return fmt.Errorf("prune %s: %w", nested.Name, err)
		}
	}
	return nil
}

// pruneNested applies to a replica the policy of its last run. It leaves that to a run in progress, which
// may build on an older snapshot.
func (r *receiving) pruneNested(ctx context.Context, nested inventory.Replica) error {
	keep, unknown := plan.ParseKeep(nested.Label.Keep)
	r.svc.postponed.Store(nested.ID, true) // first, because the run may end at any moment
	_, receiving := r.svc.Runs.Get(runs.Key{Side: state.Receive, Peer: nested.ID.Source, Task: nested.Record.Task})
	if unknown != nil || receiving {
		return nil //nolint:nilerr // nothing is deleted until the source sends a policy
	}
	r.svc.postponed.Delete(nested.ID)
	keep.MinAge = r.grant.MinKeep
	replica, err := r.svc.Guard.Review(ctx, r.pool, nested.ID)
	if err != nil || len(replica.Snapshots) == 0 {
		return err
	}
	deleted, err := r.svc.Catalog.In(r.pool).PruneReplica(ctx, replica, keep, nested.Record.Snapshot)
	for _, e := range deleted {
		event.SnapshotPruned(nested.Record.Task, nested.Share, e.Name).Publish(r.svc.Log)
	}
	if err != nil {
		return err
	}
	return r.pruneParts(ctx, deleted)
}
