package btrfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// createHolder creates the subvolume in which the new one is filled. Rockstor imports every subvolume as a share, unless
// it is a snapshot or lies in one. It hides a snapshot whose origin has been deleted.
func (c *converter) createHolder() (*os.File, error) {
	seedName := c.id.subvolume(labelSeed)
	if err := CreateSubvolume(c.work, seedName); err != nil {
		return nil, err
	}
	seed, err := subdir(c.work, seedName)
	if err != nil {
		return nil, err
	}
	err = CreateSnapshot(c.work, c.id.subvolume(labelHolder), seed, false)
	if err := errors.Join(err, seed.Close(), c.deleteSubvolume(seedName)); err != nil {
		return nil, err
	}
	return subdir(c.work, c.id.subvolume(labelHolder))
}

// createShare creates the new subvolume, and stores the record.
func (c *converter) createShare(holder *os.File) (fileTree, error) {
	if err := CreateSubvolume(holder, c.id.subvolume(labelShare)); err != nil {
		return fileTree{}, err
	}
	share, err := openTree(holder, c.id.subvolume(labelShare))
	if err != nil {
		return fileTree{}, err
	}
	info, err := Info(share.root)
	if err != nil {
		return fileTree{}, errors.Join(err, share.root.Close())
	}
	c.ShareID = share.id
	c.ShareUUID = info.UUID
	if err := c.write(c.work, conversionRecordName); err != nil {
		return fileTree{}, errors.Join(err, share.root.Close())
	}
	return share, nil
}

// openTree opens the subvolume name in dir.
func openTree(dir *os.File, name string) (fileTree, error) {
	root, err := subdir(dir, name)
	if err != nil {
		return fileTree{}, err
	}
	info, err := Info(root)
	if err != nil {
		return fileTree{}, errors.Join(err, root.Close())
	}
	return fileTree{root, info.ID}, nil
}

// snapshot takes and opens a snapshot of the outer subvolume. It replaces an earlier one with that label.
func (c *converter) snapshot(label string) (fileTree, error) {
	name := c.id.subvolume(label)
	if err := c.deleteSubvolume(name); err != nil {
		return fileTree{}, err
	}
	if err := CreateSnapshot(c.work, name, c.outer.root, true); err != nil {
		return fileTree{}, err
	}
	return openTree(c.work, name)
}

// trees pairs two subvolumes, for the methods that compare their inodes and copy from the second to the first.
func (c *converter) trees(live, to fileTree) revertTrees {
	return revertTrees{share: live, live: live, to: to, blockSize: c.blockSize}
}

// fill makes the new subvolume equal to the folder. The first pass takes longest, so a second leaves less to merge.
func (c *converter) fill(ctx context.Context, share fileTree) error {
	recentAfter := time.Now().Add(-recentAge)
	c.report(ConvertCopy)
	first, err := c.copyFolder(ctx, share)
	if err != nil {
		return err
	}
	_ = first.to.root.Close() // opened for reading
	if err := c.outer.checkIdle(ctx, c.Name, c.folder()); err != nil {
		return err
	}
	second, err := c.copyFolder(ctx, share)
	if err != nil {
		return err
	}
	defer second.to.root.Close() //nolint:errcheck // opened for reading

	c.report(ConvertCompare)
	found, err := second.to.surveyFolder(ctx, c.folder(), recentAfter)
	if err != nil {
		return err
	}
	c.result = found.Conversion
	for _, e := range found.uncompressed {
		if err := share.forbidCompression(e.path); err != nil {
			return fmt.Errorf("set flags of %q: %w", e.path, err)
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
func (c *converter) copyFolder(ctx context.Context, share fileTree) (revertTrees, error) {
	snapshot, err := c.snapshot(labelCopied)
	if err != nil {
		return revertTrees{}, err
	}
	trees := c.trees(share, snapshot)
	top, _, err := snapshot.folderInode(c.folder())
	if err != nil {
		return revertTrees{}, errors.Join(err, snapshot.root.Close())
	}
	trees.toDir = top.number
	job := &reverter{
		pool: c.pool, trees: trees, saved: []savedTree{{fileTree: share}}, busy: map[uint64]bool{}, rewritten: map[handle]uint64{},
	}
	if _, err := job.run(ctx); err != nil {
		return revertTrees{}, errors.Join(err, snapshot.root.Close())
	}
	return trees, nil
}

// inodeAt returns the inode at a relative path, which may be ".".
func (t fileTree) inodeAt(at string) (fullInode, error) {
	if at == "." {
		return t.needInode(rootInode)
	}
	way, err := t.wayTo(strings.Split(at, "/"))
	if err != nil {
		return fullInode{}, err
	}
	return way[len(way)-1], nil
}

// forbidCompression sets flagNoCompress, which a revert leaves alone because the kernel also sets it by itself.
func (t fileTree) forbidCompression(at string) error {
	const noCompress = 0x400 // FS_NOCOMP_FL
	inode, err := t.inodeAt(at)
	isDecided := inode.flags&(flagNoCompress|flagCompress|flagNoCOW) != 0
	if err != nil || isDecided || (!inode.isDir() && !inode.isRegular()) {
		return err
	}
	file, err := t.openHandle(inode.handle(), unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	var bits uint32
	if err := ioctl(file, unix.FS_IOC_GETFLAGS, unsafe.Pointer(&bits)); err != nil {
		return err
	}
	bits |= noCompress
	return ioctl(file, unix.FS_IOC_SETFLAGS, unsafe.Pointer(&bits))
}
