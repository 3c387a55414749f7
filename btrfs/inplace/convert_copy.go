package inplace

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// createHolder creates the subvolume in which the new one is filled. Rockstor imports every subvolume as a share, unless
// it is a snapshot or lies in one. It hides a snapshot whose origin has been deleted.
func (c *converter) createHolder() (*os.File, error) {
	seedName := c.id.subvolume(labelSeed)
	if err := btrfs.CreateSubvolume(c.work, seedName); err != nil {
		return nil, err
	}
	seed, err := sys.Subdir(c.work, seedName)
	if err != nil {
		return nil, err
	}
	err = btrfs.CreateSnapshot(c.work, c.id.subvolume(labelHolder), seed, false)
	if err := errors.Join(err, seed.Close(), c.deleteSubvolume(seedName)); err != nil {
		return nil, err
	}
	return sys.Subdir(c.work, c.id.subvolume(labelHolder))
}

// createShare creates the new subvolume, and stores the record.
func (c *converter) createShare(holder *os.File) (fstree.Tree, error) {
	if err := btrfs.CreateSubvolume(holder, c.id.subvolume(labelShare)); err != nil {
		return fstree.Tree{}, err
	}
	share, err := openTree(holder, c.id.subvolume(labelShare))
	if err != nil {
		return fstree.Tree{}, err
	}
	info, err := btrfs.Info(share.Root)
	if err != nil {
		return fstree.Tree{}, errors.Join(err, share.Root.Close())
	}
	c.ShareID = share.ID
	c.ShareUUID = info.UUID
	if err := c.write(c.work, conversionRecordName); err != nil {
		return fstree.Tree{}, errors.Join(err, share.Root.Close())
	}
	return share, nil
}

// openTree opens the subvolume name in dir.
func openTree(dir *os.File, name string) (fstree.Tree, error) {
	root, err := sys.Subdir(dir, name)
	if err != nil {
		return fstree.Tree{}, err
	}
	info, err := btrfs.Info(root)
	if err != nil {
		return fstree.Tree{}, errors.Join(err, root.Close())
	}
	return fstree.Tree{Root: root, ID: info.ID}, nil
}

// snapshot takes and opens a snapshot of the outer subvolume. It replaces an earlier one with that label.
func (c *converter) snapshot(label string) (fstree.Tree, error) {
	name := c.id.subvolume(label)
	if err := c.deleteSubvolume(name); err != nil {
		return fstree.Tree{}, err
	}
	if err := btrfs.CreateSnapshot(c.work, name, c.outer.Root, true); err != nil {
		return fstree.Tree{}, err
	}
	return openTree(c.work, name)
}

// trees pairs two subvolumes, for the methods that compare their inodes and copy from the second to the first.
func (c *converter) trees(live, to fstree.Tree) revertTrees {
	return revertTrees{share: live, live: live, to: to, blockSize: c.blockSize}
}

// fill makes the new subvolume equal to the folder. The first pass takes longest, so a second leaves less to merge.
func (c *converter) fill(ctx context.Context, share fstree.Tree) error {
	recentAfter := time.Now().Add(-recentAge)
	c.report(ConvertCopy)
	first, err := c.copyFolder(ctx, share)
	if err != nil {
		return err
	}
	_ = first.to.Root.Close() // opened for reading
	if err := checkIdle(ctx, c.outer, c.Name, c.folder()); err != nil {
		return err
	}
	second, err := c.copyFolder(ctx, share)
	if err != nil {
		return err
	}
	defer second.to.Root.Close() //nolint:errcheck // opened for reading

	c.report(ConvertCompare)
	found, err := surveyFolder(ctx, second.to, c.folder(), recentAfter)
	if err != nil {
		return err
	}
	c.result = found.Conversion
	for _, e := range found.uncompressed {
		if err := forbidCompression(share, e.Path); err != nil {
			return fmt.Errorf("set flags of %q: %w", e.Path, err)
		}
	}
	rest, err := c.pool.planRevert(ctx, second, RevertRequest{}, nil)
	if err != nil {
		return err
	}
	if rest.steps() > 0 {
		return fmt.Errorf("the copy differs from the folder in %d places", rest.steps())
	}
	return c.recent.hold(share, found.recent)
}

// copyFolder makes the new subvolume equal to the folder in a new snapshot. The caller closes the snapshot.
func (c *converter) copyFolder(ctx context.Context, share fstree.Tree) (revertTrees, error) {
	snapshot, err := c.snapshot(labelCopied)
	if err != nil {
		return revertTrees{}, err
	}
	trees := c.trees(share, snapshot)
	top, _, err := folderInode(snapshot, c.folder())
	if err != nil {
		return revertTrees{}, errors.Join(err, snapshot.Root.Close())
	}
	trees.toDir = top.Number
	job := &reverter{
		pool: c.pool, trees: trees, saved: []savedTree{{Tree: share}}, busy: map[uint64]bool{}, rewritten: map[fstree.Handle]uint64{},
	}
	if _, err := job.run(ctx); err != nil {
		return revertTrees{}, errors.Join(err, snapshot.Root.Close())
	}
	return trees, nil
}

// forbidCompression sets FlagNoCompress, which a revert leaves alone because the kernel also sets it by itself.
func forbidCompression(t fstree.Tree, at string) error {
	const noCompress = 0x400 // FS_NOCOMP_FL
	inode, err := t.InodeAt(at)
	isDecided := inode.Flags&(fstree.FlagNoCompress|fstree.FlagCompress|fstree.FlagNoCOW) != 0
	if err != nil || isDecided || (!inode.IsDir() && !inode.IsRegular()) {
		return err
	}
	file, err := t.OpenHandle(inode.Handle(), unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	var bits uint32
	if err := sys.Ioctl(file, unix.FS_IOC_GETFLAGS, unsafe.Pointer(&bits)); err != nil {
		return err
	}
	bits |= noCompress
	return sys.Ioctl(file, unix.FS_IOC_SETFLAGS, unsafe.Pointer(&bits))
}
