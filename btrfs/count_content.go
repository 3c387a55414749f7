package btrfs

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// sameContent compares two files of equal size. It skips the ranges that cannot be read in the old one,
// because replacing those loses nothing.
func sameContent(ctx context.Context, oldTree, newTree fstree.Tree, old, now fstree.FileInode) (bool, error) {
	const chunk = 128 << 10
	before, err := oldTree.Open(old)
	if err != nil {
		return false, err
	}
	defer before.Close() //nolint:errcheck // opened for reading
	after, err := newTree.Open(now)
	if err != nil {
		return false, err
	}
	defer after.Close() //nolint:errcheck // opened for reading

	size := int64(old.Size)
	oldData, newData := make([]byte, min(size, chunk)), make([]byte, min(size, chunk))
	nextData := func(from int64) int64 { return min(fstree.SkipHole(before, from), fstree.SkipHole(after, from)) }
	for at := nextData(0); at < size; {
		n := min(size-at, chunk)
		_, oldErr := before.ReadAt(oldData[:n], at)
		_, newErr := after.ReadAt(newData[:n], at)
		switch err := cmp.Or(ctx.Err(), oldErr, newErr); {
		case errors.Is(oldErr, unix.EIO):
		case errors.Is(newErr, unix.EIO):
			return false, nil
		case err != nil || !bytes.Equal(oldData[:n], newData[:n]):
			return false, err
		}
		at = nextData(at + n)
	}
	return true, nil
}
