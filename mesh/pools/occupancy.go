package pools

import (
	"context"
	"errors"
	"time"

	"btrmesh/btrfs"
)

// Occupancy calls [btrfs.Pool.Occupancy].
func (p *Pool) Occupancy(ctx context.Context, budget time.Duration) (btrfs.Occupancy, error) {
	pool, ok := p.Shares.(interface {
		Occupancy(context.Context, time.Duration) (btrfs.Occupancy, error)
	})
	if !ok {
		return btrfs.Occupancy{}, errors.ErrUnsupported
	}
	return pool.Occupancy(ctx, budget)
}
