// Package ignored applies the patterns of a task to its live subvolume.
package ignored

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/files/foldersize"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/snapshot/ignore"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/facts/sharetree"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// FilterOf returns the filter for a new copy of the subvolume of t. Patterns start at the top of its share, whether or not
// a task copies that, so no change of a policy's selection can move them.
func FilterOf(ctx context.Context, pool *pools.Pool, t state.Task, subvolume btrfs.Share) (ignore.Filter, error) {
	if !t.IgnoresFiles() {
		return ignore.Filter{}, nil
	}
	top, err := outermost(ctx, pool, subvolume)
	if err != nil {
		return ignore.Filter{}, fmt.Errorf("find the share around %s: %w", subvolume.Name, err)
	}
	filter := t.Filter().Within(top.Path, rockstor.MountPoint(top.Name))
	if part := sharetree.OfNames([]string{top.Name, subvolume.Name}).At(subvolume.Name); part.Parent() != nil {
		filter.Part = part.Parent().PathTo(part)
	}
	return filter, nil
}

// outermost returns the top of the share that a subvolume belongs to. Pool.Shares would omit one that a handover has frozen.
func outermost(ctx context.Context, pool *pools.Pool, subvolume btrfs.Share) (btrfs.Share, error) {
	for _, name := range sharetree.NamesAround(subvolume.Name) {
		outer, err := pool.Share(ctx, name)
		switch {
		case shares.IsGone(err): // a plain directory
		case err != nil:
			return btrfs.Share{}, err
		case outer.Elsewhere == subvolume.Elsewhere && outer.Path != "":
			return outer, nil
		}
	}
	return subvolume, nil
}

// Count walks the subvolume of t. If ctx ends first, it returns the sums so far with the error.
func Count(ctx context.Context, pool *pools.Pool, t state.Task) (foldersize.Ignored, error) {
	subvolume, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if err != nil {
		return foldersize.Ignored{}, fmt.Errorf("find %s: %w", t.Share, err)
	}
	filter, err := FilterOf(ctx, pool, t, subvolume)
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
