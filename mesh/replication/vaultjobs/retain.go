package vaultjobs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
)

// retain has the guard review a replica, and then applies a retention policy to it. The data of the deleted snapshots
// stays until the next prune.
func (svc *Service) retain(ctx context.Context, v *vaultpool.Vault, key, policy string) error {
	keep, err := plan.ParseKeep(policy)
	if err != nil {
		return err
	}
	pool := v.Pool()
	id := inventory.ReplicaID{Source: svc.Me, Holder: svc.Me, Pool: pool.UUID, Key: inventory.ReplicaKey(key)}
	replica, err := svc.Guard.Review(ctx, pool, id)
	if err != nil || len(replica.Snapshots) == 0 {
		return err
	}
	newest := replica.Snapshots[len(replica.Snapshots)-1]
	allCurrent := func() (time.Time, time.Duration) { return svc.Inventory.AllCurrent(svc.Me, pool.Name) }
	if err := svc.Catalog.In(pool).CountDays(ctx, replica.Source, allCurrent); err != nil {
		return err
	}
	deleted, err := svc.Catalog.In(pool).PruneReplica(ctx, replica, keep, newest.Snapshot)
	for _, e := range deleted {
		event.SnapshotPruned(newest.Task, key, e.Name).Publish(svc.Log)
	}
	if err != nil {
		return err
	}
	return svc.retainParts(ctx, v, svc.Catalog.In(pool).PruneNext(deleted, newest.Snapshot))
}

// retainParts applies their own policies to the replicas that have a result of catalog.Pool.PruneNext.
func (svc *Service) retainParts(ctx context.Context, v *vaultpool.Vault, parts map[btrfs.UUID]bool) error {
	if len(parts) == 0 {
		return nil
	}
	tasks, err := svc.runningTasks(v)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if !svc.hasPart(v, t, parts) {
			continue
		}
		if err := svc.retain(ctx, v, t.Replica(), t.KeepTarget); err != nil {
			return fmt.Errorf("apply the retention of %s: %w", t.Name, err)
		}
	}
	return nil
}

// hasPart reports whether the replica of t's share has one of the snapshots. It goes by the lineage, because a run
// records its new base only after its own retention.
func (svc *Service) hasPart(v *vaultpool.Vault, t state.Task, parts map[btrfs.UUID]bool) bool {
	replica, exists := v.Replica(t.Replica())
	isOwn := exists && replica.Snapshots[len(replica.Snapshots)-1].Lineage == shares.Lineage(t)
	return isOwn && slices.ContainsFunc(replica.Snapshots, func(got receive.Received) bool { return parts[got.Snapshot] })
}
