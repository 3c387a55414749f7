package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/retention"
	"btrmesh/mesh/plan"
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
	protections, err := retention.ReadProtections(ctx, r.svc.Catalog, r.pool)
	if err != nil {
		return err
	}
	var errs []error
	for i, reasons := range retention.OnTarget(replica, keep, r.base(), protections, time.Now().UTC()) {
		snap := replica.Snapshots[i]
		if len(reasons) > 0 {
			continue
		}
		if err := retention.Delete(ctx, r.svc.Catalog, r.pool, health.Retention, replica, snap); err != nil {
			errs = append(errs, fmt.Errorf("delete %s: %w", snap.Dir, err))
			continue
		}
		event.SnapshotPruned(r.offer.Task, r.offer.Share, snap.Dir).Publish(r.svc.Log)
	}
	return errors.Join(errs...)
}
