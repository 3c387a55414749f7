package btrfs

import (
	"bytes"
	"cmp"
	"context"

	"btrmesh/btrfs/internal/fstree"
)

// inodeChange collects the items of one inode that the old tree lacks.
type inodeChange struct {
	old, now fstree.FileInode // old is zero if the inode is new

	rewritten bool              // an extent differs
	written   int64             // bytes
	newNames  map[string]uint64 // entries added to a directory
}

// byInode compares trees with a common ancestor that share all leaves older than transaction since.
func (c *counter) byInode(ctx context.Context, since uint64) error {
	before := fstree.Cursor{Subvolume: c.before.Root}
	var change inodeChange
	for it, err := range fstree.SearchSince(c.after.Root, fstree.OwnTree, since, fstree.Key{}, fstree.LastKey()) {
		if err != nil {
			return err
		}
		isContent := it.ID == change.now.Number && (it.Kind == fstree.TypeExtentData || it.Kind == fstree.TypeDirIndex)
		inode := change.now
		if it.Kind == fstree.TypeInodeItem {
			inode = fstree.FileInodeOf(it)
		} else if !isContent {
			continue
		}
		if inode.Changed < since { // it only shares a leaf with a change
			continue
		}
		var old fstree.Item
		_, newData := writtenSince(it, since)
		if isNew := since > 0 && (newData || inode.Created >= since); !isNew {
			old, err = before.Find(it.Key)
		}
		switch err := cmp.Or(err, ctx.Err()); {
		case err != nil:
			return err
		case bytes.Equal(old.Data, it.Data):
		case isContent:
			change.add(it, since)
		default:
			if err := c.count(ctx, change); err != nil {
				return err
			}
			change = inodeChange{now: inode}
			if was := fstree.FileInodeOf(old); was.IsSame(change.now) {
				change.old = was
			}
		}
	}
	return c.count(ctx, change)
}

// add records a new extent or directory entry.
func (c *inodeChange) add(it fstree.Item, since uint64) {
	if it.Kind == fstree.TypeExtentData {
		c.rewritten = true
		if e, ok := writtenSince(it, since); ok {
			c.written += max(min(e.Len, int64(c.now.Size)-e.Offset), 0)
		}
	} else if c.old.IsDir() {
		if c.newNames == nil {
			c.newNames = map[string]uint64{}
		}
		name, number := fstree.DirEntryOf(it)
		c.newNames[name] = number
	}
}

// lostEntries reports whether entries were removed from a directory. Its size is twice the length of
// its names.
func (c *inodeChange) lostEntries() bool {
	size := c.old.Size
	for name := range c.newNames {
		size += 2 * uint64(len(name))
	}
	return size != c.now.Size
}

func (c *counter) count(ctx context.Context, change inodeChange) error {
	old, now := change.old, change.now
	if old.IsDir() && change.lostEntries() {
		return c.countRemoved(ctx, old.Number, change.newNames)
	}
	if !now.IsRegular() {
		return nil
	}
	c.Bytes += change.written
	switch {
	case !old.IsRegular():
		c.Added++
	case change.rewritten || old.Size != now.Size || old.Allocated != now.Allocated: // a new hole has no extent item
		return c.countRewritten(ctx, old, now, change.written)
	}
	return nil
}

// countRemoved counts the files that were deleted from a directory or with its subdirectories.
func (c *counter) countRemoved(ctx context.Context, dir uint64, newNames map[string]uint64) error {
	after := fstree.Cursor{Subvolume: c.after.Root}
	for it, err := range c.before.Entries(dir) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		now, err := after.Find(it.Key)
		if err == nil && !bytes.Equal(now.Data, it.Data) {
			name, number := fstree.DirEntryOf(it)
			err = c.countUnlinked(ctx, fstree.EntryName{Dir: dir, Name: name}, number, newNames[name])
		}
		if err != nil {
			return err
		}
	}
	return c.losses.finishFolder(ctx, dir, newNames, c.losses.hasInodeOf)
}

// countUnlinked counts an inode that lost a name. successor is the inode that has the name now, or 0.
func (c *counter) countUnlinked(ctx context.Context, name fstree.EntryName, number, successor uint64) error {
	old, now, err := c.versions(number)
	switch {
	case err != nil:
		return err
	case old.IsSame(now): // it has another name
		return c.losses.moved(ctx, name, old, successor)
	case old.IsDir():
		return c.countRemoved(ctx, number, nil)
	case !c.firstVisit(old):
		return nil
	}
	replaced, now, err := c.versions(successor)
	if err != nil {
		return err
	}
	savedByRename := now.IsRegular() && now.Links == 1 && !replaced.IsSame(now)
	if savedByRename {
		c.Added--
		c.Modified++
	} else {
		c.Deleted++
	}
	return c.losses.unlinked(ctx, name, old, now)
}

// versions returns the inodes that have a number in each tree.
func (c *counter) versions(number uint64) (old, now fstree.FileInode, err error) {
	old, oldErr := c.before.FileInode(number)
	now, newErr := c.after.FileInode(number)
	return old, now, cmp.Or(oldErr, newErr)
}
