package pools

import (
	"context"
	"errors"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/inodes"
)

// sourceOpener extends [Shares].
type sourceOpener interface {
	OpenSource(ctx context.Context, snapshot, parent btrfs.UUID) (inodes.Source, error)
}

var _ sourceOpener = (*btrfs.Pool)(nil)

// OpenSource calls [btrfs.Pool.OpenSource].
func (p *Pool) OpenSource(ctx context.Context, snapshot, parent btrfs.UUID) (inodes.Source, error) {
	opener, ok := p.direct().Shares.(sourceOpener)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return opener.OpenSource(ctx, snapshot, parent)
}
