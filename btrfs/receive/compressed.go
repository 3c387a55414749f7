package receive

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
)

// compressed tracks encoded writes that have not yet been verified on disk.
//
// The kernel writes these extents asynchronously and does not report failures. It records no
// error in the inode (see btrfs_submit_compressed_write in fs/btrfs/compression.c, without
// writeback), so fsync and syncfs succeed although the file lacks the extent. Each extent must
// therefore be looked up. For all other writes, syncfs reports the error.
//
// The zero value is empty.
type compressed struct {
	since   uint64 // earliest transaction in which the extents can have been written
	extents []btrfs.Extent
}

// maxCompressed is the number of tracked extents (3 MiB of memory) that triggers a writeOut.
const maxCompressed = 128 << 10

func (l *compressed) isFull() bool { return len(l.extents) >= maxCompressed }

// add records a successful encoded write.
func (l *compressed) add(file *openFile, c *sendstream.Command) error {
	var st unix.Stat_t
	err := unix.Fstat(int(file.Fd()), &st)
	l.extents = append(l.extents, btrfs.Extent{Inode: st.Ino, Offset: int64(c.FileOffset), Len: int64(c.UnencodedFileLen)})
	return err
}

// writeOut syncs the subvolume and verifies that its data was written in the current or an
// earlier transaction. root must have been opened before the first write, and every sync must
// use it: the kernel reports a write error once per descriptor, and possibly never to one
// opened later. Taking a snapshot also flushes data but reports no errors.
func (l *compressed) writeOut(root *os.File) error {
	if err := btrfs.SyncFS(root); err != nil {
		return err
	}
	lost, err := missing(root, l.since, l.extents)
	if err != nil {
		return err
	}
	if len(lost) > 0 {
		return fmt.Errorf("write compressed extent at byte %d of inode %d: %w", lost[0].Offset, lost[0].Inode, unix.EIO)
	}
	have, err := btrfs.Info(root)
	*l = compressed{since: have.Generation, extents: l.extents[:0]}
	return err
}

// missing sorts all and returns the extents from the first byte that is not on disk onward.
// dir is in their subvolume, and since is the earliest transaction in which they can have been
// written.
func missing(dir *os.File, since uint64, all []btrfs.Extent) ([]btrfs.Extent, error) {
	if len(all) == 0 {
		return nil, nil
	}
	slices.SortFunc(all, compareExtents)
	left := all
	for e, err := range btrfs.Written(dir, since, all[0].Inode, all[len(all)-1].Inode) {
		if err != nil {
			return nil, err
		}
		left = trimCovered(left, e)
		if len(left) == 0 || compareExtents(left[0], e) < 0 { // no later extent can cover the start of left[0]
			break
		}
	}
	return left, nil
}

// trimCovered removes the range that e covers from the front of the sorted extents.
func trimCovered(all []btrfs.Extent, e btrfs.Extent) []btrfs.Extent {
	end := e.Offset + e.Len
	for len(all) > 0 && all[0].Inode == e.Inode && all[0].Offset >= e.Offset && all[0].Offset < end {
		covered := end - all[0].Offset
		if covered < all[0].Len {
			all[0].Offset, all[0].Len = end, all[0].Len-covered
			break
		}
		all = all[1:]
	}
	return all
}

func compareExtents(a, b btrfs.Extent) int {
	return cmp.Or(cmp.Compare(a.Inode, b.Inode), cmp.Compare(a.Offset, b.Offset))
}
