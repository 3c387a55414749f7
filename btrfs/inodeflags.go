package btrfs

import (
	"cmp"
	"context"
	"os"
	"strings"
)

// InodeFlags is a set of BTRFS_INODE_* flags, which a send stream does not carry.
type InodeFlags uint64

// reportedFlags lists the flags that users set and miss, with their names in chattr(1).
var reportedFlags = []struct {
	flag InodeFlags
	name string
}{
	{1 << 1, "+C (no copy-on-write)"},
	{1 << 5, "+S"},
	{1 << 6, "+i (immutable)"},
	{1 << 7, "+a (append only)"},
	{1 << 8, "+d"},
	{1 << 9, "+A"},
	{1 << 10, "+D"},
	{1 << 32, "fs-verity"},
}

// Warning says that the flags were not preserved. It returns "" if there are none.
func (f InodeFlags) Warning() string {
	var names []string
	for _, known := range reportedFlags {
		if f&known.flag != 0 {
			names = append(names, known.name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "files in the original share have used inode flags that are not preserved: " + strings.Join(names, ", ")
}

// InodeFlags returns the combined flags of a snapshot's files. It skips the parts of the tree that are
// older than the transaction since.
func (p *Pool) InodeFlags(ctx context.Context, s Snapshot, since uint64) (flags InodeFlags, err error) {
	for it, err := range searchSince(p.dir, s.ID, since, key{id: rootInode}, key{id: lastFreeID}) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return flags, fail("read inode flags of", s.Name, err)
		}
		if inode, ok := inodeItemOf(it); ok {
			flags |= inode.flags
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
	tree := fileTree{snapshot, info.ID}
	for it, err := range search(snapshot, info.ID, key{id: rootInode}, key{id: lastFreeID}) {
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		inode := fullInodeOf(it)
		if inode.flags&lockFlags == 0 {
			continue
		}
		if err := tree.setAccessFlags(inode.handle(), inode.flags&^lockFlags); err != nil {
			return tree.failAt("unlock", inode.number, "", err)
		}
	}
	return nil
}
