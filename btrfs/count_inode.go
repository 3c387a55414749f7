package btrfs

import (
	"bytes"
	"cmp"
	"context"
)

// inodeChange collects the items of one inode that the old tree lacks.
type inodeChange struct {
	old, now fileInode // old is zero if the inode is new

	rewritten bool              // an extent differs
	written   int64             // bytes
	newNames  map[string]uint64 // entries added to a directory
}

// byInode compares trees with a common ancestor that share all leaves older than transaction since.
func (c *counter) byInode(ctx context.Context, since uint64) error {
	before := cursor{subvolume: c.before.root}
	var change inodeChange
	for it, err := range searchSince(c.after.root, ownTree, since, key{}, lastKey()) {
		if err != nil {
			return err
		}
		isContent := it.id == change.now.number && (it.kind == typeExtentData || it.kind == typeDirIndex)
		inode := change.now
		if it.kind == typeInodeItem {
			inode = fileInodeOf(it)
		} else if !isContent {
			continue
		}
		if inode.changed < since { // it only shares a leaf with a change
			continue
		}
		var old item
		_, newData := writtenSince(it, since)
		if isNew := since > 0 && (newData || inode.created >= since); !isNew {
			old, err = before.find(it.key)
		}
		switch err := cmp.Or(err, ctx.Err()); {
		case err != nil:
			return err
		case bytes.Equal(old.data, it.data):
		case isContent:
			change.add(it, since)
		default:
			if err := c.count(ctx, change); err != nil {
				return err
			}
			change = inodeChange{now: inode}
			if was := fileInodeOf(old); was.isSame(change.now) {
				change.old = was
			}
		}
	}
	return c.count(ctx, change)
}

// add records a new extent or directory entry.
func (c *inodeChange) add(it item, since uint64) {
	if it.kind == typeExtentData {
		c.rewritten = true
		if e, ok := writtenSince(it, since); ok {
			c.written += max(min(e.Len, int64(c.now.size)-e.Offset), 0)
		}
	} else if c.old.isDir() {
		if c.newNames == nil {
			c.newNames = map[string]uint64{}
		}
		name, number := dirEntryOf(it)
		c.newNames[name] = number
	}
}

// lostEntries reports whether entries were removed from a directory. Its size is twice the length of
// its names.
func (c *inodeChange) lostEntries() bool {
	size := c.old.size
	for name := range c.newNames {
		size += 2 * uint64(len(name))
	}
	return size != c.now.size
}

func (c *counter) count(ctx context.Context, change inodeChange) error {
	old, now := change.old, change.now
	if old.isDir() && change.lostEntries() {
		return c.countRemoved(ctx, old.number, change.newNames)
	}
	if !now.isRegular() {
		return nil
	}
	c.Bytes += change.written
	switch {
	case !old.isRegular():
		c.Added++
	case change.rewritten || old.size != now.size || old.allocated != now.allocated: // a new hole has no extent item
		return c.countRewritten(ctx, old, now, change.written)
	}
	return nil
}

// countRemoved counts the files that were deleted from a directory or with its subdirectories.
func (c *counter) countRemoved(ctx context.Context, dir uint64, newNames map[string]uint64) error {
	after := cursor{subvolume: c.after.root}
	for it, err := range c.before.entries(dir) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		now, err := after.find(it.key)
		if err == nil && !bytes.Equal(now.data, it.data) {
			name, number := dirEntryOf(it)
			err = c.countUnlinked(ctx, entryName{dir, name}, number, newNames[name])
		}
		if err != nil {
			return err
		}
	}
	return c.sampler.finishFolder(ctx, dir, newNames, func(_ string, file fileInode) (bool, error) {
		old, err := c.before.inode(file.number)
		return old.isSame(file), err
	})
}

// countUnlinked counts an inode that lost a name. successor is the inode that has the name now, or 0.
func (c *counter) countUnlinked(ctx context.Context, name entryName, number, successor uint64) error {
	old, now, err := c.versions(number)
	switch {
	case err != nil || old.isSame(now): // it has another name
		return err
	case old.isDir():
		return c.countRemoved(ctx, number, nil)
	case !c.firstVisit(old):
		return nil
	}
	if err := c.sampler.unlinked(name, old); err != nil {
		return err
	}
	old, now, err = c.versions(successor)
	savedByRename := now.isRegular() && now.links == 1 && !old.isSame(now)
	if savedByRename {
		c.Added--
		c.Modified++
	} else {
		c.Deleted++
	}
	return err
}

// versions returns the inodes that have a number in each tree.
func (c *counter) versions(number uint64) (old, now fileInode, err error) {
	old, oldErr := c.before.inode(number)
	now, newErr := c.after.inode(number)
	return old, now, cmp.Or(oldErr, newErr)
}
