package pools

import (
	"context"
	"errors"
	"time"

	"btrmesh/btrfs"
)

// AwaitFreed waits until the space of deleted snapshots counts as free. A pool without [btrfs.Pool.AwaitFreed] frees it at once.
func (p *Pool) AwaitFreed(ctx context.Context) error {
	pool, ok := p.direct().Shares.(interface{ AwaitFreed(context.Context) error })
	if !ok {
		return nil
	}
	return pool.AwaitFreed(ctx)
}

// Occupancy calls [btrfs.Pool.Occupancy].
func (p *Pool) Occupancy(ctx context.Context, budget time.Duration) (btrfs.Occupancy, error) {
	pool, ok := p.direct().Shares.(interface {
		Occupancy(context.Context, time.Duration) (btrfs.Occupancy, error)
	})
	if !ok {
		return btrfs.Occupancy{}, errors.ErrUnsupported
	}
	return Read(p, func() (btrfs.Occupancy, error) { return pool.Occupancy(ctx, budget) })
}
