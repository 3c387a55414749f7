package verify

import (
	"context"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// mark notes the result of a comparison on the snapshots of a replica.
func (svc *Service) mark(ctx context.Context, pool *pools.Pool, r inventory.Replica, found []digest.Difference) error {
	snapshots := svc.Catalog.In(pool)
	verified := r.NewestEntry()
	here := onTarget(found)
	var mark model.Damage
	if len(here) > 0 {
		if err := svc.trace(ctx, pool, r.Replica, here); err != nil {
			return err
		}
		mark = snapshots.OwnMark(r.Replica, verified.Received)
	}
	mark.OnSource = len(found) > len(here)
	wasClean := verified.IsIntact() && !verified.Damage.OnSource
	if wasClean && len(found) == 0 {
		return nil
	}
	if err := snapshots.Mark(r.Replica, verified.Received, mark); err != nil {
		return err
	}
	if len(found) > 0 {
		return nil
	}
	return svc.clearSuccessors(ctx, pool, r)
}

// clearSuccessors removes the suspicion from the snapshots that were built on the newest of r while it
// passed its verification. They had inherited it.
func (svc *Service) clearSuccessors(ctx context.Context, pool *pools.Pool, r inventory.Replica) error {
	current, _, err := pool.Find(ctx, r.Source, r.Share)
	if err != nil {
		return err
	}
	clean := r.Newest()
	for _, got := range current.Snapshots {
		if got.Parent != clean.Snapshot || !got.Received.After(clean.Received) {
			continue
		}
		if err := svc.Catalog.In(pool).Mark(current, got, model.Damage{}); err != nil {
			return err
		}
		clean = got
	}
	return nil
}

// record stores the result of a comparison. A file that only the source cannot
// read is no fault of the replica.
func (svc *Service) record(r inventory.Replica, found []digest.Difference, restored bool) error {
	onSource := len(found) - len(onTarget(found))
	return svc.Store.Update(func(tx *state.Tx) error {
		record, _, err := tx.Replica(r.ID.Source, r.ID.Pool, r.Share)
		if err != nil {
			return err
		}
		record.Source, record.Pool, record.PoolName, record.Share = r.ID.Source, r.ID.Pool, r.Pool.Name, r.Share
		record.VerifiedAt, record.Damaged, record.DamagedSource = svc.Now(), len(found) > onSource, btrfs.UUID{}
		if committed := r.Newest().Received; record.Damaged {
			record.DamagedUntil = committed
		} else if record.MayBeDamaged(committed) {
			record.DamagedUntil = committed.Add(-time.Microsecond)
		}
		record.VerifiedForeign = r.Newest().Foreign
		record.Repairable = repairUnreadable.canRepair(found)
		if onSource > 0 {
			record.DamagedSource = r.Newest().ShareUUID
		}
		if restored && len(found) == 0 {
			record.RestoredAt = record.VerifiedAt
		}
		return tx.PutReplica(record)
	})
}
