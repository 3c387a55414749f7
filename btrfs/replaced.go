package btrfs

import (
	"context"

	"golang.org/x/sys/unix"
)

// Identify returns the UUID of the subvolume with the given ID. A deleted one keeps its UUID for as long as it is mounted.
func (p *Pool) Identify(id uint64) (uuid UUID, isDeleted bool, err error) {
	f, err := readEnclosing(p.dir, id)
	if err != nil {
		return UUID{}, false, fail("identify a subvolume of", p.path, err)
	}
	return f.at(id).UUID, id != treeTop && !f.at(id).linked, nil
}

// NewerFiles returns a checksum of the numbers and change times of the files in a share that were created or changed after
// another subvolume of the pool was made, or zero if there are none. Reads, directories and deleted files do not count.
// It reads only newer tree leaves, and needs [Pool.Generation] to have flushed the share.
func (p *Pool) NewerFiles(ctx context.Context, share Share, than Subvolume) (sum uint64, err error) {
	defer wrapError("look for changes in", share.Name, &err)
	for it, err := range searchSince(p.dir, share.ID, than.OTransID+1, key{}, lastKey()) {
		if err != nil {
			return 0, err
		}
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		file, isInode := inodeItemOf(it)
		if !isInode || file.links == 0 || file.mode&unix.S_IFMT == unix.S_IFDIR {
			continue
		}
		isModified := file.changed > than.OTransID && !file.ctime.Before(than.OTime)
		if isModified || file.created > than.OTransID {
			sum += it.id + uint64(file.ctime.UnixNano())
		}
	}
	return sum, nil
}
