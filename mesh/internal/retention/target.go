package retention

import (
	"cmp"
	"context"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
)

// OnTarget returns the reasons to keep each snapshot of a replica. Retention deletes
// those without one. base is the parent of the next run.
func OnTarget(replica receive.Replica, keep plan.Keep, base btrfs.UUID, protections Protections, now time.Time) [][]string {
	lineage := func(s receive.Received) btrfs.UUID { return cmp.Or(s.Lineage, s.ShareUUID) }
	newest := replica.Snapshots[len(replica.Snapshots)-1]
	archived := func(s receive.Received) bool { return lineage(s) != lineage(newest) && s.ShareUUID != newest.ShareUUID }

	current := make([]plan.Snapshot, 0, len(replica.Snapshots))
	for i, s := range runs.Received(replica) {
		// Order by commit: transaction IDs start again when the source disk is replaced.
		s.CTransID = uint64(i)
		if !archived(replica.Snapshots[i]) {
			current = append(current, s)
		}
	}
	reasons := make([][]string, len(replica.Snapshots))
	for _, v := range plan.Retain(keep, current, map[btrfs.UUID]string{base: string(health.InUse)}, now) {
		reasons[v.CTransID] = v.Reasons
	}

	facts := make([]health.Snapshot, len(replica.Snapshots))
	for i, s := range replica.Snapshots {
		if protections.isBaseline(s.UUID) {
			reasons[i] = append(reasons[i], "guard baseline")
		}
		// Share stays zero: all snapshots that are not archived belong to one share.
		facts[i] = health.Snapshot{
			Protected: protections.Of(s.UUID, s.ID), Unusable: s.Problem != "", InUse: s.Snapshot == base, Archived: archived(s),
		}
	}
	addObjections(reasons, facts)
	return reasons
}

// Delete deletes a snapshot of a replica unless it is protected.
func Delete(ctx context.Context, e *catalog.Catalog, pool *pools.Pool, cause health.Cause, replica receive.Replica, snap receive.Received) error {
	return unlessProtected(ctx, e, pool, cause, snap.UUID, snap.ID, func() error { return pool.Delete(ctx, replica, snap) })
}
