// Package ignored applies the patterns of a task to its live subvolume.
package ignored

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/files/foldersize"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Count walks the subvolume of t. If ctx ends first, it returns the sums so far with the error.
func Count(ctx context.Context, pool *pools.Pool, t state.Task) (foldersize.Ignored, error) {
	subvolume, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if err != nil {
		return foldersize.Ignored{}, fmt.Errorf("find %s: %w", t.Share, err)
	}
	filter, err := shares.FilterOf(ctx, pool, t.Settings, subvolume)
	if err != nil {
		return foldersize.Ignored{}, err
	}
	return pools.Read(pool, func() (foldersize.Ignored, error) {
		root, err := pool.OpenUUID(subvolume.UUID)
		if err != nil {
			return foldersize.Ignored{}, err
		}
		defer root.Close() //nolint:errcheck // opened for reading
		return foldersize.CountIgnored(ctx, root, filter)
	})
}

// BytesToRead estimates the data that a run of t into a vault reads. An increment, which has a parent, may read less.
func BytesToRead(ctx context.Context, pool *pools.Pool, t state.Task, subvolume btrfs.Share, parent btrfs.UUID) (int64, error) {
	bytes, err := pool.ContentBytes(ctx, subvolume, parent)
	if err != nil || !t.IgnoresFiles() || !parent.IsZero() {
		return bytes, err
	}
	leftOut, err := Count(ctx, pool, t)
	if err != nil {
		return 0, err
	}
	return max(bytes-leftOut.Bytes, 0), nil
}
