package snapshots

import (
	"context"
	"fmt"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// SetGuard changes the guard setting of a replica, or of a share on its source. If the owner declares its losses routine, or turns
// its guard off, that also acknowledges its mass changes and ends its baselines. The pins of the mass changes run out as usual.
func (svc *Service) SetGuard(ctx context.Context, s Subject, setting model.GuardSetting, dry bool) (Change, error) {
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item) (Change, error) {
		snapshots := svc.Catalog.In(pool)
		previous, err := svc.guardOf(s)
		if err != nil {
			return Change{}, err
		}
		if !dry {
			if err := svc.storeGuard(snapshots, s, setting); err != nil {
				return Change{}, err
			}
		}
		if !setting.Rotating && !setting.Off {
			return Change{Unchanged: setting == previous}, nil
		}
		for _, item := range list {
			if _, isBaseline := item.Pin(model.PinBaseline); !isBaseline || dry {
				continue
			}
			if err := snapshots.RemovePin(item.Local, model.PinBaseline); err != nil {
				return Change{}, fmt.Errorf("end the baseline %s: %w", item.Name, err)
			}
		}
		change, err := svc.acknowledge(pool, s, list, dry, model.MassChange)
		change.Unchanged = change.Unchanged && setting == previous
		return change, err
	})
}

func (svc *Service) guardOf(s Subject) (model.GuardSetting, error) {
	if s.Replica != nil {
		return s.Replica.Guard, nil
	}
	record, err := shares.Get(svc.Store, s.Tasks[0])
	return shares.Guard(record), err
}

func (svc *Service) storeGuard(pool *catalog.Pool, s Subject, setting model.GuardSetting) error {
	if s.Replica != nil {
		return pool.SetGuard(s.Replica.Replica, setting)
	}
	return svc.Store.Update(func(tx *state.Tx) error { return shares.SetGuard(tx, s.Tasks[0].Name, setting) })
}

// SetRoutine replaces the routine of a replica, or of a share on its source. Zero ends it.
func (svc *Service) SetRoutine(ctx context.Context, s Subject, routine model.Routine) error {
	if s.Replica == nil {
		return svc.Store.Update(func(tx *state.Tx) error { return shares.SetRoutine(tx, s.Tasks[0], routine) })
	}
	pool, leave, err := svc.Pools.Writable(ctx, s.Replica.Pool.UUID, s.Replica.Pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	return svc.Catalog.In(pool).SetRoutine(s.Replica.Replica, routine)
}
