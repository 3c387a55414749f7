package snapshots

import (
	"context"
	"fmt"

	"btrmesh/internal/model"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/pools"
)

// SetGuard changes the guard setting of a replica. If the owner declares its losses routine, or turns its guard off,
// that also acknowledges its mass changes and ends its baselines. The pins of the mass changes run out as usual.
func (svc *Service) SetGuard(ctx context.Context, r inventory.Replica, setting model.GuardSetting, dry bool) (Change, error) {
	return svc.change(ctx, OfReplica(r), func(pool *pools.Pool, list []catalog.Item) (Change, error) {
		snapshots := svc.Catalog.In(pool)
		if !dry {
			if err := snapshots.SetGuard(r.Replica, setting); err != nil {
				return Change{}, err
			}
		}
		if !setting.Rotating && !setting.Off {
			return Change{Unchanged: setting == r.Guard}, nil
		}
		for _, item := range list {
			if _, isBaseline := item.Pin(model.PinBaseline); !isBaseline || dry {
				continue
			}
			if err := snapshots.RemovePin(item.Local, model.PinBaseline); err != nil {
				return Change{}, fmt.Errorf("end the baseline %s: %w", item.Name, err)
			}
		}
		change, err := svc.acknowledge(pool, OfReplica(r), list, dry, model.MassChange)
		change.Unchanged = change.Unchanged && setting == r.Guard
		return change, err
	})
}
