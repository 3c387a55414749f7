package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
)

// KeptBy returns the reasons to keep each snapshot of a replica. Retention deletes
// those without one. base is the parent of the next run.
func KeptBy(replica receive.Replica, keep plan.Keep, base btrfs.UUID, now time.Time) [][]string {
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
		// Share stays zero: all snapshots that are not archived belong to one share.
		facts[i] = health.Snapshot{
			Selected: len(reasons[i]) == 0, Unusable: s.Problem != "", InUse: s.Snapshot == base, Archived: archived(s),
		}
	}
	for i, ruling := range health.CheckDelete(health.Retention, facts) {
		if facts[i].Selected && !ruling.Delete {
			reasons[i] = []string{string(ruling.Objection)}
		}
	}
	return reasons
}

// prune applies the task's retention policy and the grant's minimum age to the replica.
func (r *receiving) prune(ctx context.Context) error {
	keep, err := plan.ParseKeep(r.offer.Keep)
	if err != nil {
		return err
	}
	keep.MinAge = r.grant.MinKeep
	replica, ok, err := r.pool.Find(ctx, r.in.Peer().String(), r.offer.Share)
	if err != nil || !ok {
		return err
	}
	newest := replica.Snapshots[len(replica.Snapshots)-1]
	if cmp.Or(newest.Lineage, newest.ShareUUID) != cmp.Or(r.offer.Lineage, r.offer.ShareUUID) {
		return nil // the run failed, and its policy is that of an unrelated share
	}
	var errs []error
	for i, reasons := range KeptBy(replica, keep, r.base(), time.Now().UTC()) {
		snap := replica.Snapshots[i]
		if len(reasons) > 0 {
			continue
		}
		if err := r.pool.Delete(ctx, replica, snap); err != nil {
			errs = append(errs, fmt.Errorf("delete %s: %w", snap.Dir, err))
			continue
		}
		event.SnapshotPruned(r.offer.Task, r.offer.Share, snap.Dir).Publish(r.svc.Log)
	}
	return errors.Join(errs...)
}
