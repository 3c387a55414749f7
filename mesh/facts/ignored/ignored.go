// Package ignored relates ignore patterns to the live shares: it binds their paths, follows renames, and counts their files.
package ignored

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/files/foldersize"
	"btrmesh/internal/ignore"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// Counted is the effect of the patterns of a task on its subvolume. The indexes in ByPattern are those of the task's patterns,
// and folders start at the top of the share.
type Counted struct {
	foldersize.Ignored
	shares.Reading
}

// Count walks the subvolume of t. If ctx ends first, it returns the sums so far with the error.
func Count(ctx context.Context, store *state.Store, pool *pools.Pool, t state.Task) (Counted, error) {
	subvolume, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if err != nil {
		return Counted{}, fmt.Errorf("find %s: %w", t.Share, err)
	}
	reading, err := shares.ReadPatterns(ctx, store, pool, t.Settings, subvolume)
	if err != nil || reading.Filter.IsZero() {
		return Counted{Reading: reading}, err
	}
	found, err := pools.Read(pool, func() (foldersize.Ignored, error) {
		root, err := pool.OpenUUID(subvolume.UUID)
		if err != nil {
			return foldersize.Ignored{}, err
		}
		defer root.Close() //nolint:errcheck // opened for reading
		return foldersize.CountIgnored(ctx, root, reading.Filter)
	})
	counted := Counted{Ignored: found, Reading: reading}
	counted.ByPattern = map[int]foldersize.Match{}
	for i, match := range found.ByPattern {
		if i != ignore.None {
			i = reading.Origins[i]
		}
		sum := counted.ByPattern[i]
		sum.Add(match, reading.Filter.Part)
		counted.ByPattern[i] = sum
	}
	return counted, err
}

// BytesToRead estimates the data that a run of t into a vault reads. An increment, which has a parent, may read less.
func BytesToRead(
	ctx context.Context, store *state.Store, pool *pools.Pool, t state.Task, subvolume btrfs.Share, parent btrfs.UUID,
) (int64, error) {
	bytes, err := pool.ContentBytes(ctx, subvolume, parent)
	if err != nil || !t.IgnoresFiles() || !parent.IsZero() {
		return bytes, err
	}
	leftOut, err := Count(ctx, store, pool, t)
	if err != nil {
		return 0, err
	}
	return max(bytes-leftOut.Bytes, 0), nil
}
