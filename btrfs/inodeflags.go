package btrfs

import (
	"cmp"
	"context"
	"os"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// InodeFlags is a set of BTRFS_INODE_* flags, which a send stream does not carry.
type InodeFlags = fstree.Flags

// InodeFlags returns the combined flags of a snapshot's files. It skips the parts of the tree that are
// older than the transaction since.
func (p *Pool) InodeFlags(ctx context.Context, s Snapshot, since uint64) (flags InodeFlags, err error) {
	for it, err := range fstree.SearchSince(p.dir, s.ID, since, fstree.Key{ID: fstree.RootInode}, fstree.Key{ID: fstree.LastFreeID}) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return flags, sys.Fail("read inode flags of", s.Name, err)
		}
		if inode, ok := fstree.InodeItemOf(it); ok {
			flags |= inode.Flags
		}
	}
	return flags, nil
}

// ClearLockFlags removes the immutable and append-only flags from all inodes of a new, writable snapshot. It reads all
// metadata.
func ClearLockFlags(ctx context.Context, snapshot *os.File) error {
	info, err := Info(snapshot)
	if err != nil {
		return err
	}
	tree := fstree.Tree{Root: snapshot, ID: info.ID}
	for it, err := range fstree.Search(snapshot, info.ID, fstree.Key{ID: fstree.RootInode}, fstree.Key{ID: fstree.LastFreeID}) {
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		inode := fstree.FullInodeOf(it)
		if inode.Flags&fstree.LockFlags == 0 {
			continue
		}
		if err := tree.SetAccessFlags(inode.Handle(), inode.Flags&^fstree.LockFlags); err != nil {
			return tree.FailAt("unlock", inode.Number, "", err)
		}
	}
	return nil
}
