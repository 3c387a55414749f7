package env

import (
	"context"
	"errors"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
)

// UsePool opens a pool for writing until the returned function is called.
func (e *Env) UsePool(ctx context.Context, id btrfs.UUID, name string) (*pools.Pool, func(), error) {
	return e.Pools.Use(ctx, e.Pools.Of(id, name), func(error) {})
}

// EachPool calls do for every local pool. If a pool is unavailable or do fails, it notes that
// with control.NoteSilence and continues.
func (e *Env) EachPool(ctx context.Context, do func(*pools.Pool) error) {
	for _, v := range e.Pools.List() {
		p, leave, err := e.Pools.Look(ctx, v)
		if err == nil {
			if err = do(p); err != nil {
				err = errors.New(pools.Unreadable(v.Name, err))
			}
			leave()
		}
		if err != nil {
			control.NoteSilence(ctx, control.Silence{Appliance: e.Name(), Pool: v.Name, Reason: err.Error()})
		}
	}
}

// InspectPool returns the current state and btrfs health of a pool, and any read error. It
// calls also if the pool can be opened.
func (e *Env) InspectPool(ctx context.Context, v pools.View, also func(*pools.Pool) error) (pools.View, btrfs.Health, error) {
	p, leave, absent := e.Pools.Look(ctx, v)
	if now, ok := errors.AsType[*pools.Error](absent); ok {
		v = now.View
	}
	if absent != nil {
		return v, btrfs.Health{}, nil
	}
	defer leave()
	health, err := p.Health()
	return v, health, errors.Join(err, also(p))
}

// HoldForReading protects a source snapshot from retention until release is called.
func (e *Env) HoldForReading(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot) (release func(), err error) {
	reader := fmt.Sprint(pools.Reader, e.readers.Add(1))
	if err := pool.HoldSnapshot(ctx, snap, reader); err != nil {
		return nil, err
	}
	return func() {
		if err := pool.ReleaseSnapshot(context.WithoutCancel(ctx), snap, reader); err != nil {
			e.Log.Warn("snapshot not released", "snapshot", snap.Name, "err", err)
		}
	}, nil
}
