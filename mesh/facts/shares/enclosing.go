package shares

import (
	"context"
	"errors"
	"io/fs"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/pools"
)

// Enclosing returns the subvolumes that a path of a pool lies in, outermost first. The path need not exist.
func Enclosing(ctx context.Context, pool *pools.Pool, name string) ([]btrfs.Share, error) {
	var around []btrfs.Share
	for _, dir := range nesting.Parents(name) {
		outer, err := pool.Share(ctx, dir)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) || errors.Is(err, fs.ErrInvalid) {
			continue
		}
		if err != nil {
			return nil, err
		}
		around = append(around, outer)
	}
	return around, nil
}
