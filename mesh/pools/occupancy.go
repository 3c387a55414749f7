package pools

import (
	"context"
	"errors"
	"time"

	"btrmesh/btrfs"
)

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
