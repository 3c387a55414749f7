package btrfs

import (
	"context"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Identify returns the UUID of the subvolume with the given ID. A deleted one keeps its UUID for as long as it is mounted.
func (p *Pool) Identify(id uint64) (uuid UUID, isDeleted bool, err error) {
	f, err := readEnclosing(p.dir, id)
	if err != nil {
		return UUID{}, false, sys.Fail("identify a subvolume of", p.path, err)
	}
	return f.at(id).UUID, id != fstree.TreeTop && !f.at(id).linked, nil
}

// NewerFiles returns a checksum of the numbers and change times of the files in a share that were created or changed after
// another subvolume of the pool was made, or zero if there are none. Reads, directories and deleted files do not count.
// It reads only newer tree leaves, and needs [Pool.Generation] to have flushed the share.
func (p *Pool) NewerFiles(ctx context.Context, share Share, than Subvolume) (sum uint64, err error) {
	defer sys.WrapError("look for changes in", share.Name, &err)
	err = p.visitNewerFiles(ctx, share.ID, than, func(number uint64, file fstree.InodeItem) bool {
		sum += number + uint64(file.Ctime.UnixNano())
		return true
	})
	return sum, err
}

// hasNewerFile is like NewerFiles, but stops at the first file. With a zero than, any file counts.
func (p *Pool) hasNewerFile(ctx context.Context, subvolume uint64, than Subvolume) (found bool, err error) {
	err = p.visitNewerFiles(ctx, subvolume, than, func(uint64, fstree.InodeItem) bool {
		found = true
		return false
	})
	return found, err
}

// visitNewerFiles calls visit for each file that NewerFiles counts, until it returns false.
func (p *Pool) visitNewerFiles(ctx context.Context, subvolume uint64, than Subvolume, visit func(uint64, fstree.InodeItem) bool) error {
	for it, err := range fstree.SearchSince(p.dir, subvolume, than.OTransID+1, fstree.Key{}, fstree.LastKey()) {
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		file, isInode := fstree.InodeItemOf(it)
		if !isInode || file.Links == 0 || file.Mode&unix.S_IFMT == unix.S_IFDIR {
			continue
		}
		isModified := file.Changed > than.OTransID && !file.Ctime.Before(than.OTime)
		isNewer := isModified || file.Created > than.OTransID
		if isNewer && !visit(it.ID, file) {
			break
		}
	}
	return nil
}
