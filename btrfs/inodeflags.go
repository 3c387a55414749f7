package btrfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/property"
	"btrmesh/btrfs/internal/sys"
)

// A send stream does not carry the flags of chattr(1), and a copy must not have them: it could then be neither updated nor
// deleted, and would lack checksums. A copy saves them in an extended attribute of each file instead, which follows renames and
// relays like any other. A restore turns the attribute back into flags.

// InodeFlags is a set of BTRFS_INODE_* flags.
type InodeFlags = fstree.Flags

const (
	// RestoredFlags are those that copies save and restores set.
	RestoredFlags = fstree.RestoredFlags
	// SavedFlagsXattr is the attribute in which a copy saves them, as their Letters.
	SavedFlagsXattr = property.SavedFlags
)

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

// ownFlags returns the flags that the owner has given an inode of s. Those of a received inode come from its pool.
func (s Subvolume) ownFlags(inode fstree.FileInode) InodeFlags {
	if !s.ReceivedUUID.IsZero() {
		return 0
	}
	return inode.OwnFlags()
}

// SaveFlags makes a new, writable snapshot of a share like a copy: it saves the flags of all inodes, and removes the immutable and
// append-only flags. It reads all metadata.
func SaveFlags(ctx context.Context, snapshot *os.File) error {
	info, err := Info(snapshot)
	if err != nil {
		return err
	}
	tree := fstree.Tree{Root: snapshot, ID: info.ID}
	hasAny := false
	for it, err := range fstree.Search(snapshot, info.ID, fstree.Key{ID: fstree.RootInode}, fstree.Key{ID: fstree.LastFreeID}) {
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		inode := fstree.FullInodeOf(it)
		if inode.OwnFlags() == 0 {
			continue
		}
		hasAny = true
		if err := saveFlagsOf(tree, inode); err != nil {
			return tree.FailAt("save the flags of", inode.Number, "", err)
		}
	}
	if !hasAny {
		return nil
	}
	return NoteSavedFlags(snapshot)
}

func saveFlagsOf(tree fstree.Tree, inode fstree.FullInode) error {
	file, err := tree.OpenHandle(inode.Handle(), unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	if _, err := Unlock(file); err != nil {
		return err
	}
	return unix.Fsetxattr(int(file.Fd()), property.SavedFlags, []byte(inode.Flags.Letters()), 0)
}

// NoteSavedFlags marks a subvolume in which a file has SavedFlagsXattr. Restores search no other.
func NoteSavedFlags(subvolume *os.File) error {
	return sys.Fail("note saved flags in", subvolume.Name(), unix.Fsetxattr(int(subvolume.Fd()), property.HasSavedFlags, []byte("1"), 0))
}

// Unlock removes the immutable and append-only flags of a file or directory. relock sets them again.
func Unlock(file *os.File) (relock func() error, _ error) {
	flags, err := fstree.FlagsOf(file)
	if err != nil {
		return nil, err
	}
	if flags&fstree.LockFlags == 0 {
		return func() error { return nil }, nil
	}
	if err := fstree.SetAccessFlags(file, flags&^fstree.LockFlags); err != nil {
		return nil, fmt.Errorf("unlock %s: %w", file.Name(), err)
	}
	return func() error { return sys.Fail("lock", file.Name(), fstree.SetAccessFlags(file, flags)) }, nil
}

// WhileUnlocked calls change while a file or directory is neither immutable nor append-only.
func WhileUnlocked(file *os.File, change func() error) error {
	relock, err := Unlock(file)
	if err != nil {
		return err
	}
	return errors.Join(change(), relock())
}

// deleteLocked deletes a source snapshot, even if its top directory is immutable or append-only like that of its share.
func (p *Pool) deleteLocked(s Snapshot) error {
	refusal := p.DeleteByID(s.ID)
	if !errors.Is(refusal, unix.EPERM) {
		return refusal
	}
	top, err := p.OpenKnown(s.ID, s.UUID)
	if err != nil {
		return errors.Join(refusal, err)
	}
	defer top.Close() //nolint:errcheck // opened for reading
	flags, err := fstree.FlagsOf(top)
	if err != nil || flags&fstree.LockFlags == 0 { // it is being sent
		return errors.Join(refusal, err)
	}
	if err := SetReadOnly(top, false); err != nil {
		return err
	}
	_, err = Unlock(top)
	if err := errors.Join(err, SetReadOnly(top, true)); err != nil { // no listing has a writable snapshot
		return err
	}
	return p.DeleteByID(s.ID)
}
