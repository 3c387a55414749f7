package btrfs

import (
	"cmp"
	"context"
	"os"
	"path"
	"slices"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Changes counts the regular files that differ between two snapshots. A file with several names counts
// once. New names, owners, modes, times and attributes are not changes.
type Changes struct {
	Added    int64 `json:"added"`
	Modified int64 `json:"modified"` // rewritten, or replaced by a new file of the same name
	Deleted  int64 `json:"deleted"`
	Bytes    int64 `json:"bytes"` // of new data, before compression
}

// CountRequest names two read-only subvolumes by their local UUIDs.
type CountRequest struct {
	Before UUID // zero: an empty tree
	After  UUID

	// Incremental states that After was received on top of Before, in one or more steps.
	Incremental bool

	// Moved, if not nil, lists directories of Before whose files do not count as deleted.
	Moved *Directories

	// Folder, if not empty, is a directory that stands for all of Before. The paths in Moved are then relative to it, and
	// files are matched by path. A missing directory counts as empty.
	Folder string
}

// Directories lists paths in a subvolume.
type Directories struct{ Paths []string }

// Contains reports whether a path is one of d or lies below one. d may be nil.
func (d *Directories) Contains(name string) bool {
	return d != nil && slices.ContainsFunc(d.Paths, func(dir string) bool { return dir != "" && sys.IsWithin(name, dir) })
}

// CountChanges compares two snapshots. If r is incremental, or both were taken of one share, it reads
// only the tree leaves written in between and the directories that lost entries. Otherwise it reads all
// metadata. Snapshots without a common ancestor are matched by path, so a renamed file counts as deleted.
//
// File data is read only if it was rewritten without a change of size or modification time, which tells
// defragmentation from a forged time.
func (p *Pool) CountChanges(ctx context.Context, r CountRequest) (_ Changes, err error) {
	defer sys.WrapError("count changes in", r.After.String(), &err)
	after, afterInfo, err := p.OpenReadOnly(r.After)
	if err != nil {
		return Changes{}, err
	}
	defer after.Close() //nolint:errcheck // opened for reading
	if r.Before.IsZero() {
		return countFiles(ctx, after)
	}
	before, beforeInfo, err := p.OpenReadOnly(r.Before)
	if err != nil {
		return Changes{}, err
	}
	defer before.Close() //nolint:errcheck // opened for reading

	c := counter{before: fstree.Tree{Root: before, ID: beforeInfo.ID}, after: fstree.Tree{Root: after, ID: afterInfo.ID}}
	err = c.compare(ctx, r, beforeInfo, afterInfo)
	return c.Changes, err
}

// compare counts the changes in the way that suits the two snapshots.
func (c *counter) compare(ctx context.Context, r CountRequest, beforeInfo, afterInfo Subvolume) (err error) {
	c.seen = map[uint64]bool{}
	if err := c.passOver(ctx, r.Folder, r.Moved); err != nil {
		return err
	}
	oldRoot, oldErr := c.before.InodeAt(cmp.Or(r.Folder, "."))
	newRoot, newErr := c.after.FileInode(fstree.RootInode)
	switch {
	case oldErr != nil || newErr != nil:
		return cmp.Or(oldErr, newErr)
	case !oldRoot.IsDir():
		c.Changes, err = countFiles(ctx, c.after.Root)
		return err
	case r.Folder != "" || !oldRoot.IsSame(newRoot):
		return c.byPath(ctx, oldRoot.Number)
	case r.Incremental:
		return c.byInode(ctx, beforeInfo.RTransID+1)
	}
	return c.byInode(ctx, firstOwnLeaf(afterInfo, beforeInfo))
}

// countFiles counts every file of a subvolume as added.
func countFiles(ctx context.Context, subvolume *os.File) (all Changes, err error) {
	for it, err := range fstree.Search(subvolume, fstree.OwnTree, fstree.Key{}, fstree.LastKey()) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return all, err
		}
		if file := fstree.FileInodeOf(it); file.IsRegular() {
			all.Added++
			all.Bytes += int64(min(file.Size, file.Allocated))
		}
	}
	return all, nil
}

// counter holds the state of one comparison.
type counter struct {
	Changes
	before, after fstree.Tree
	seen          map[uint64]bool // the hard-linked files of before that were visited, and those to pass over
	losses        *lossCounter    // nil unless they are wanted
}

// passOver marks the files in some directories below a folder of the old tree as visited.
func (c *counter) passOver(ctx context.Context, folder string, dirs *Directories) error {
	if dirs == nil {
		return nil
	}
	var pending []fstree.FolderEntry
	for _, at := range dirs.Paths {
		top, err := c.before.InodeAt(path.Join(folder, at))
		if err != nil {
			return err
		}
		pending = append(pending, fstree.FolderEntry{FullInode: top})
	}
	for ; len(pending) > 0 && ctx.Err() == nil; pending = pending[1:] {
		if !pending[0].IsDir() {
			c.seen[pending[0].Number] = true
			continue
		}
		inside, err := c.before.EntriesOf(pending[0])
		if err != nil {
			return err
		}
		pending = append(pending, inside...)
	}
	return context.Cause(ctx)
}

// firstVisit reports whether old is a regular file that was not visited under another name.
func (c *counter) firstVisit(old fstree.FileInode) bool {
	if !old.IsRegular() || c.seen[old.Number] {
		return false
	}
	if old.Links > 1 {
		c.seen[old.Number] = true
	}
	return true
}

// byPath compares a directory of the old tree with a new tree whose inode numbers are unrelated.
func (c *counter) byPath(ctx context.Context, oldDir uint64) (err error) {
	if c.Changes, err = countFiles(ctx, c.after.Root); err != nil {
		return err
	}
	return c.matchDirectory(ctx, oldDir, fstree.RootInode, map[uint64]bool{})
}

// matchDirectory looks for each file below oldDir at the same path below newDir, which is 0 if it is
// gone. matched holds the hard-linked files of the new tree that were found.
func (c *counter) matchDirectory(ctx context.Context, oldDir, newDir uint64, matched map[uint64]bool) error {
	oldNames, oldErr := c.before.Names(oldDir)
	newNames, newErr := c.after.Names(newDir)
	if err := cmp.Or(oldErr, newErr); err != nil {
		return err
	}
	for name, number := range c.losses.inOrder(oldNames) {
		old, oldErr := c.before.FileInode(number)
		now, newErr := c.after.FileInode(newNames[name])
		err := cmp.Or(oldErr, newErr, ctx.Err())
		switch {
		case err != nil:
		case old.IsDir():
			err = c.matchDirectory(ctx, old.Number, now.Number, matched)
		case !c.firstVisit(old):
		case !now.IsRegular() || matched[now.Number]:
			c.Deleted++
			err = c.losses.unlinked(ctx, fstree.EntryName{Dir: oldDir, Name: name}, old, now)
		default:
			if now.Links > 1 {
				matched[now.Number] = true
			}
			c.Added--
			err = c.countRewritten(ctx, old, now, int64(min(now.Size, now.Allocated)))
		}
		if err != nil {
			return err
		}
	}
	existed := func(name string, _ fstree.FileInode) (bool, error) { return oldNames[name] != 0, nil }
	return c.losses.finishFolder(ctx, oldDir, newNames, existed)
}

// countRewritten counts a file whose extents differ. If its content is the same, the written bytes are
// taken off the total.
func (c *counter) countRewritten(ctx context.Context, old, now fstree.FileInode, written int64) (err error) {
	same := old.Size == now.Size && old.Mtime.Equal(now.Mtime)
	if same {
		if same, err = sameContent(ctx, c.before, c.after, old, now); err != nil {
			return err
		}
	}
	if same {
		c.Bytes -= written
		return nil
	}
	c.Modified++
	return c.losses.rewritten(ctx, old, now, written)
}
