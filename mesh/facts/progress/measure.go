package progress

import (
	"context"
	"errors"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/ignored"
	"btrmesh/mesh/facts/lifecycle"
)

// serveMeasurements measures one share at a time, because that reads all its changed metadata.
func (svc *Service) serveMeasurements(ctx context.Context) {
	for await(ctx, svc.unmeasured) {
		flushed := map[btrfs.UUID]bool{} // by pool
		for ctx.Err() == nil {
			b, m := svc.nextMeasurement()
			if b == nil {
				break
			}
			bytes, err := svc.measure(ctx, m, !flushed[m.task.Pool])
			if err != nil { // the place shows its total as a minimum
				svc.Log.Debug("waiting share not measured", "task", m.task.Name, "err", err)
			} else {
				flushed[m.task.Pool] = true
			}
			svc.mu.Lock()
			b.sizes[m.key()] = size{bytes: bytes, isKnown: err == nil}
			svc.mu.Unlock()
		}
	}
}

// nextMeasurement returns a nil batch if none is wanted.
func (svc *Service) nextMeasurement() (*batch, measurement) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for _, b := range svc.batches {
		for _, m := range b.wanted {
			if _, isMeasured := b.sizes[m.key()]; !isMeasured {
				return b, m
			}
		}
	}
	return nil, measurement{}
}

// measure returns a size in the unit in which the place reports progress. Only flushed writes count.
func (svc *Service) measure(ctx context.Context, m measurement, flush bool) (int64, error) {
	if !lifecycle.KindOf(m.task).OfShare() {
		return 0, errors.New("the task sends a replica, which only its run measures")
	}
	pool, leave, err := svc.Pools.Look(ctx, svc.Pools.Of(m.task.Pool, m.task.PoolName))
	if err != nil {
		return 0, err
	}
	defer leave()
	found, err := svc.Catalog.In(pool).Find(ctx, m.task)
	if err != nil {
		return 0, err
	}
	if flush {
		if _, err := pool.Generation(ctx, found.Subvolume); err != nil {
			return 0, err
		}
	}
	if model.IsVault(m.task.TargetPool) {
		return ignored.BytesToRead(ctx, svc.Store, pool, m.task, found.Subvolume, m.parent)
	}
	return pool.Estimate(ctx, found.Subvolume, m.parent)
}
