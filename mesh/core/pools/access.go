package pools

import (
	"cmp"
	"context"
	"errors"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// Writable opens a pool for writing until leave is called.
func (p *Set) Writable(ctx context.Context, id btrfs.UUID, name string) (pool *Pool, leave func(), err error) {
	return p.Use(ctx, p.Of(id, name), func(error) {})
}

// Each calls do for every pool. It returns the pools that are unavailable or for which do failed.
// The gaps do not name the appliance.
func (p *Set) Each(ctx context.Context, do func(*Pool) error) []model.Gap {
	return p.EachOf(ctx, p.List(), do)
}

// EachOf is like Each for the given pools, which may include vaults.
func (p *Set) EachOf(ctx context.Context, views []View, do func(*Pool) error) []model.Gap {
	var gaps []model.Gap
	for _, v := range views {
		pool, leave, err := p.Look(ctx, v)
		if err != nil {
			gaps = append(gaps, model.Gap{Pool: v.Name, Reason: err.Error()})
			continue
		}
		if err := cmp.Or(do(pool), pool.Abandoned()); err != nil {
			gaps = append(gaps, model.Gap{Pool: v.Name, Reason: Unreadable(v.Name, err)})
		}
		leave()
	}
	return gaps
}

// Inspect returns the current state and btrfs health of a pool, and any read error. It calls also if the
// pool can be opened.
func (p *Set) Inspect(ctx context.Context, v View, also func(*Pool) error) (View, btrfs.Health, error) {
	pool, leave, absent := p.Look(ctx, v)
	if now, ok := errors.AsType[*Error](absent); ok {
		v = now.View
	}
	if absent != nil {
		return v, btrfs.Health{}, nil // the view has the reason
	}
	defer leave()
	health, healthErr := pool.Health()
	err := errors.Join(healthErr, also(pool))
	return v, health, cmp.Or(pool.Abandoned(), err)
}
