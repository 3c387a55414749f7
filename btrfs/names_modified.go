package btrfs

import (
	"cmp"
	"context"
	"errors"
	"path"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// ModifiedSince returns, in no order, all paths of the files and directories that t has modified since it forked from
// other. It omits the top directory and the inodes that other lacks; [NameTree.PathsNotIn] finds those. Reading a file
// does not modify it. It ignores q.Dirs.
func (t *NameTree) ModifiedSince(ctx context.Context, other *NameTree, q NameQuery) ([]string, error) {
	c, fork, err := t.compareWith(ctx, other, q)
	if err != nil {
		return nil, err
	}
	modified, err := c.modifiedInodes(fork, q)
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, number := range modified {
		names, err := t.tree.NamesOf(number)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		for _, name := range names {
			dir, exists, err := t.pathOfDir(name.Dir)
			if err != nil {
				return nil, err
			}
			if exists && q.Wanted(dir) {
				paths = append(paths, path.Join(dir, name.Name))
			}
		}
	}
	return paths, nil
}

func (c *nameComparison) modifiedInodes(fork uint64, q NameQuery) (modified []uint64, err error) {
	others := fstree.Cursor{Subvolume: c.other.tree.Root}
	var stopped error
	err = c.read(c.own, fork, fstree.Key{ID: fstree.RootInode + 1}, fstree.Key{ID: fstree.LastFreeID}, func(it fstree.Item) bool {
		if fstree.FileInodeOf(it).Changed <= fork {
			return true
		}
		counterpart, err := others.Find(it.Key)
		if counterpart.Key == it.Key && !equalExceptAccess(it, counterpart.Data) {
			modified = append(modified, it.ID)
		}
		stopped = cmp.Or(err, q.checkCount(len(modified)))
		return stopped == nil
	})
	return modified, cmp.Or(err, stopped)
}

// pathOfDir returns the path of a directory, which is "." for the top. In a writable tree, it may no longer exist.
func (t *NameTree) pathOfDir(number uint64) (dir string, exists bool, err error) {
	dir, err = fstree.FindDir(t.tree.Root)(fstree.InodeID{Tree: fstree.OwnTree, Number: number})
	switch {
	case errors.Is(err, unix.ENAMETOOLONG):
		return "", false, ErrIncomparable
	case errors.Is(err, unix.ENOENT) && !t.info.ReadOnly:
		return "", false, nil
	case err != nil:
		return "", false, err
	}
	return cmp.Or(dir, "."), true, nil
}
