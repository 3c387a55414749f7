package backup

import (
	"context"
	"errors"
	"fmt"
	"path"

	"btrmesh/btrfs/snapshot/inodes"
)

const (
	maxPath     = 4095     // bytes; no restore can create a longer one
	maxFileSize = 32 << 40 // the blob list of a larger file would not fit in memory, even if the file is one hole
)

// Errors for snapshots that a vault cannot hold.
var (
	ErrPathTooLong  = errors.New("the path is longer than 4,095 bytes, so it could not be restored")
	ErrFileTooLarge = errors.New("the file is larger than 32 TiB")
)

func checkPath(at string) error {
	if len(at) > maxPath {
		return fmt.Errorf("store %.200q...: %w", at, ErrPathTooLong)
	}
	return nil
}

// checkPathsBelow applies checkPath to an entry and everything in it. It reads only directories.
func checkPathsBelow(ctx context.Context, source Source, at string, entry inodes.Entry) error {
	if err := checkPath(at); err != nil {
		return err
	}
	if !entry.IsDir || entry.Number == inodes.Stub {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	entries, err := source.List(entry.Number)
	if err != nil {
		return readError(source, at, 0, err)
	}
	for _, below := range entries {
		if err := checkPathsBelow(ctx, source, path.Join(at, below.Name), below); err != nil {
			return err
		}
	}
	return nil
}
