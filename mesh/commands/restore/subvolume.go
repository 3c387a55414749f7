package restore

import (
	"context"
	"errors"
	"io/fs"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
)

// FindSubvolume returns the subvolume at a path of a pool, if there is one.
func FindSubvolume(ctx context.Context, pool *pools.Pool, name string) (btrfs.Share, bool, error) {
	share, err := pool.Share(ctx, name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) || errors.Is(err, fs.ErrInvalid) {
		return btrfs.Share{}, false, nil
	}
	return share, err == nil, err
}
