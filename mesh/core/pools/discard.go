package pools

import (
	"context"
	"errors"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// Inside calls [btrfs.Pool.Inside].
func (p *Pool) Inside(ctx context.Context, share btrfs.Share) ([]string, error) {
	lister, ok := p.direct().Shares.(interface {
		Inside(context.Context, btrfs.Share) ([]string, error)
	})
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return lister.Inside(ctx, share)
}

// DiscardShare calls the method of that name of receive.Target.
func (p *Pool) DiscardShare(ctx context.Context, tree []btrfs.Share) error {
	target, ok := p.direct().Replicas.(interface {
		DiscardShare(context.Context, []btrfs.Share) error
	})
	if !ok {
		return errors.ErrUnsupported
	}
	return target.DiscardShare(ctx, tree)
}

// ListUnfinished calls Unfinished, and fails like any other listing if the disk hangs.
func (p *Pool) ListUnfinished(ctx context.Context) ([]receive.Unfinished, error) {
	return Read(p, func() ([]receive.Unfinished, error) { return p.Unfinished(ctx) })
}
