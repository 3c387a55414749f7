package btrfs

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// CheckIdle reports whether a share's files can be replaced. It returns a [*RootFileSystemError] if the
// share holds the root directory of process 1 or of this process, and an [*InUseError] if a file is open
// or mapped for writing. It needs the same privileges as [Pool.Freeze].
func (p *Pool) CheckIdle(ctx context.Context, share Share) error {
	dir, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return sys.Fail("open share", p.path+"/"+share.Name, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := p.checkNotRoot(dir, share); err != nil {
		return err
	}
	return p.checkNoWriters(ctx, dir, share)
}

// PreviewIdle predicts the result of [Pool.CheckIdle], or of [Pool.CheckFolderIdle] if folder is not empty, at a cost
// that does not depend on the share's size. It tests only the files that visible processes hold, and so misses those of a
// loop device or the NFS server. Success is therefore no permission to change the share.
func (p *Pool) PreviewIdle(ctx context.Context, share Share, folder string) error {
	dir, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return sys.Fail("open share", p.path+"/"+share.Name, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if folder == "" {
		if err := p.checkNotRoot(dir, share); err != nil {
			return err
		}
	}
	tree := fstree.Tree{Root: dir, ID: share.ID}
	for _, number := range slices.Sorted(maps.Keys(fstree.VisibleWriters(ctx, dir))) {
		file, err := tree.FindInode(number)
		if err != nil {
			return err
		}
		isPrivate, err := p.privateInodesOf(share).has(number)
		if err != nil {
			return err
		}
		if isPrivate || !file.IsRegular() || !sys.IsWithin(tree.Describe(number, ""), folder) {
			continue
		}
		isOpen, err := tree.StaysOpen(ctx, file.Handle())
		if err != nil {
			return tree.FailAt("open", number, "", err)
		}
		switch {
		case isOpen && folder == "":
			return NewInUseError(tree, share.Name, number, fstree.WritersOf(ctx, dir, fstree.AnyInode))
		case isOpen:
			return NewInUseError(tree, share.Name+"/"+folder, number, fstree.WritersOf(ctx, dir, number))
		}
	}
	return context.Cause(ctx)
}

func (p *Pool) checkNotRoot(dir *os.File, share Share) error {
	isRoot, err := p.isRootFileSystem(dir, share.ID)
	if err != nil {
		return fmt.Errorf("check whether %s is the root file system: %w", share.Name, err)
	}
	if isRoot {
		return &RootFileSystemError{Share: share.Name}
	}
	return nil
}

func (p *Pool) isRootFileSystem(subvolume *os.File, id uint64) (bool, error) {
	var share, root unix.Stat_t
	if err := unix.Fstat(int(subvolume.Fd()), &share); err != nil {
		return false, err
	}
	if err := unix.Stat("/", &root); err != nil {
		return false, err
	}
	if root.Dev == share.Dev { // each subvolume has its own device number
		return true, nil
	}
	_, own, err := p.mountTable()
	if err != nil {
		return false, err
	}
	// Unlike /proc/1/root, the mount table is readable without the right to trace the process.
	file, err := os.Open(fstree.Process(1).Path("mountinfo"))
	if err != nil {
		return false, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	table, err := mountinfo.GetMountsFromReader(file, mountinfo.FSTypeFilter("btrfs"))
	return slices.ContainsFunc(table, func(m *mountinfo.Info) bool {
		mounted, ok := mountedSubvolume(m, own)
		return m.Mountpoint == "/" && ok && mounted == id
	}), err
}

// RootFileSystemError reports that a share is the root file system of the running system.
type RootFileSystemError struct{ Share string }

// Error implements error.
func (e *RootFileSystemError) Error() string {
	return e.Share + " is the root file system of the running system"
}
