package pools

import (
	"context"
	"errors"

	"btrmesh/btrfs"
)

// Scrub calls [btrfs.Pool.Scrub].
func (p *Pool) Scrub(ctx context.Context, r btrfs.ScrubRequest) (map[btrfs.UUID]btrfs.Unreadable, error) {
	scrubber, ok := p.direct().Shares.(interface {
		Scrub(context.Context, btrfs.ScrubRequest) (map[btrfs.UUID]btrfs.Unreadable, error)
	})
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return scrubber.Scrub(ctx, r)
}
