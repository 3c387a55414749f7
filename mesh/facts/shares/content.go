package shares

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
)

// HasFiles reports whether a subvolume, or one inside it, has anything but directories. The top counts only its own files.
func HasFiles(ctx context.Context, pool *pools.Pool, share btrfs.Share) (bool, error) {
	root, err := pool.OpenUUID(share.UUID)
	if err != nil {
		return false, fmt.Errorf("open %s: %w", share.Name, err)
	}
	defer root.Close() //nolint:errcheck // opened for reading
	search := containsFile
	if share.Top {
		search = btrfs.TopHasFiles
	}
	hasFile, err := search(ctx, root)
	if err != nil {
		return false, fmt.Errorf("read %s: %w", share.Name, err)
	}
	return hasFile, nil
}

func containsFile(ctx context.Context, dir *os.File) (bool, error) {
	entries, err := dir.ReadDir(0)
	if err := cmp.Or(err, context.Cause(ctx)); err != nil {
		return false, err
	}
	for _, entry := range entries {
		if !entry.IsDir() {
			return true, nil
		}
		inner, err := btrfs.OpenBeneath(dir, entry.Name(), os.O_RDONLY|syscall.O_DIRECTORY)
		if err != nil {
			return false, err
		}
		found, err := containsFile(ctx, inner)
		if err := errors.Join(err, inner.Close()); err != nil || found {
			return found, err
		}
	}
	return false, nil
}
