package inplace

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// The entries of the aside, besides the old folder.
const (
	evacuatedName = "files" // has the old folder's files, in directories that no program holds
	unplacedName  = "new"   // a directory that is getting its attributes
)

// conflictInfix precedes the number in the name of a version that cannot have its own name.
const conflictInfix = ".conflict-"

// namesFor yields name, and then the names for its conflicting versions without end.
func namesFor(name string) iter.Seq[string] {
	const maxStem = sys.MaxName - 32
	stem := name
	if len(stem) > maxStem {
		stem = strings.ToValidUTF8(stem[:maxStem], "")
	}
	return func(yield func(string) bool) {
		for number := 1; yield(name); number++ {
			name = stem + conflictInfix + strconv.Itoa(number)
		}
	}
}

// moveBeside renames an entry to the first free name of namesFor, and returns that name.
func moveBeside(from *os.File, name string, to *os.File, wanted string) (given string, err error) {
	for given = range namesFor(wanted) {
		err = moveEntry(from, name, to, given)
		if !errors.Is(err, unix.EEXIST) {
			break
		}
	}
	return given, err
}

// evacuate moves the files of the old folder to evacuatedName, and removes its directories.
func (c *converter) evacuate(ctx context.Context, aside *os.File) error {
	return evacuation{c.trees(c.outer, c.outer), aside}.moveDir(ctx, aside, c.id.subvolume(labelShare), aside, evacuatedName)
}

type evacuation struct {
	revertTrees // both are the outer subvolume
	aside       *os.File
}

// moveDir moves the entries of a directory into one called newName, until it can be removed.
func (e evacuation) moveDir(ctx context.Context, from *os.File, name string, to *os.File, newName string) error {
	old, err := btrfs.OpenBeneath(from, name, unix.O_RDONLY|unix.O_DIRECTORY)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return err
	}
	defer old.Close() //nolint:errcheck // opened for reading
	like, err := currentDir(e.live, old)
	if err != nil {
		return err
	}
	fresh, err := e.ensureDir(to, newName, like, e.aside, unplacedName)
	if err != nil {
		return err
	}
	defer fresh.Close() //nolint:errcheck // opened for reading
	if err := unlockInode(e.live, like); err != nil {
		return err
	}
	var deadline time.Time
	for deadline.IsZero() || time.Now().Before(deadline) {
		if err := e.moveEntries(ctx, old, fresh); err != nil {
			return err
		}
		switch err := removePlainDir(from, name); {
		case err == nil, errors.Is(err, unix.ENOENT): // if it was renamed, its parent lists it again
			return nil
		case !errors.Is(err, unix.ENOTEMPTY):
			return e.live.FailAt("remove", like.Number, "", err)
		case deadline.IsZero():
			deadline = time.Now().Add(fstree.ClosePatience)
		}
	}
	return errStillWritten
}

func (e evacuation) moveEntries(ctx context.Context, old, fresh *os.File) error {
	names, err := listDir(old)
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return err
	}
	for _, name := range names {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := e.move(ctx, old, name, fresh); err != nil && !errors.Is(err, unix.ENOENT) {
			return fmt.Errorf("move %q: %w", name, err)
		}
	}
	return nil
}

func (e evacuation) move(ctx context.Context, old *os.File, name string, fresh *os.File) error {
	st, err := statEntry(old, name)
	switch {
	case err != nil:
		return err
	case st.Ino == btrfs.StubInode:
		return removePlainDir(old, name)
	case st.Mode&unix.S_IFMT == unix.S_IFDIR && st.Ino != fstree.RootInode:
		return e.moveDir(ctx, old, name, fresh, name)
	}
	if _, err := moveBeside(old, name, fresh, name); !errors.Is(err, unix.EPERM) {
		return err
	}
	locked, err := e.live.NeedInode(st.Ino)
	if err != nil {
		return err
	}
	if err := e.live.SetAccessFlags(locked.Handle(), locked.Flags&^fstree.LockFlags); err != nil {
		return err
	}
	_, err = moveBeside(old, name, fresh, name)
	return err
}

func unlockInode(t fstree.Tree, inode fstree.FullInode) error {
	if inode.Flags&fstree.LockFlags == 0 {
		return nil
	}
	return t.SetAccessFlags(inode.Handle(), inode.Flags&^fstree.LockFlags)
}

// currentInode reads the inode of an open file. Its size, owner, mode and times include changes that are not yet committed.
func currentInode(t fstree.Tree, file *os.File) (fstree.FullInode, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &st); err != nil {
		return fstree.FullInode{}, err
	}
	inode, err := t.NeedInode(st.Ino)
	inode.Size = uint64(st.Size)
	inode.UID = st.Uid
	inode.GID = st.Gid
	inode.Mode = st.Mode
	inode.Times = [2]unix.Timespec{st.Atim, st.Mtim}
	return inode, err
}

// currentDir is like currentInode for a directory, and also has its present FlagNoCOW.
func currentDir(t fstree.Tree, dir *os.File) (fstree.FullInode, error) {
	const noCOW = 0x800000 // FS_NOCOW_FL
	inode, err := currentInode(t, dir)
	if err != nil {
		return fstree.FullInode{}, err
	}
	bits, err := unix.IoctlGetUint32(int(dir.Fd()), unix.FS_IOC_GETFLAGS)
	inode.Flags &^= fstree.FlagNoCOW
	if bits&noCOW != 0 {
		inode.Flags |= fstree.FlagNoCOW
	}
	return inode, err
}

// ensureDir opens the first directory of namesFor in a live directory. If there is none, it creates one with the
// attributes of like, at first under a temporary name in scratch.
func (t revertTrees) ensureDir(in *os.File, name string, like fstree.FullInode, scratch *os.File, temporary string) (dir *os.File, err error) {
	for candidate := range namesFor(name) {
		dir, err = openPlainDir(in, candidate)
		if errors.Is(err, unix.ENOENT) {
			if err := t.makeDirLike(scratch, temporary, like); err != nil {
				return nil, err
			}
			if err := moveEntry(scratch, temporary, in, candidate); err != nil && !errors.Is(err, unix.EEXIST) {
				return nil, err
			}
			if err := removeTemporary(scratch, temporary); err != nil {
				return nil, err
			}
			dir, err = openPlainDir(in, candidate)
		}
		if !errors.Is(err, unix.ENOTDIR) {
			break
		}
	}
	return dir, err
}

// openPlainDir opens a directory. It returns ENOTDIR for anything else, including a subvolume and a mount point.
func openPlainDir(in *os.File, name string) (*os.File, error) {
	dir, err := btrfs.OpenBeneath(in, name, unix.O_RDONLY|unix.O_DIRECTORY)
	if errors.Is(err, unix.ELOOP) || errors.Is(err, unix.EXDEV) {
		return nil, unix.ENOTDIR
	}
	if err == nil && btrfs.CheckSubvolume(dir) == nil {
		return nil, errors.Join(unix.ENOTDIR, dir.Close())
	}
	return dir, err
}

func (t revertTrees) makeDirLike(in *os.File, name string, like fstree.FullInode) error {
	if err := removeTemporary(in, name); err != nil {
		return err
	}
	dir, err := sys.MakeDir(in, name)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	made, err := currentInode(t.live, dir)
	if err != nil {
		return err
	}
	if err := fstree.SetDataFlags(dir, like.Flags); err != nil {
		return err
	}
	return t.restoreAttributes(made.Handle(), like)
}

// removeTemporary removes a file or an empty directory, if it exists.
func removeTemporary(in *os.File, name string) error {
	err := sys.UnlinkIfPresent(in, name)
	if errors.Is(err, unix.EISDIR) {
		return removePlainDir(in, name)
	}
	return err
}

// removeMerged deletes the evacuated files. It leaves those that are open for writing or have changed since the last
// merge, and then returns ENOTEMPTY.
func (c *converter) removeMerged(ctx context.Context, aside *os.File) error {
	merged, err := openTree(c.work, c.id.subvolume(labelMerged))
	if err != nil {
		return err
	}
	defer merged.Root.Close() //nolint:errcheck // opened for reading
	r := &reverter{trees: c.trees(c.outer, merged), saved: []savedTree{{Tree: merged}}}
	return r.removeSaved(ctx, aside, evacuatedName)
}

// removeSaved removes an entry that no program can reach by its path. It returns ENOTEMPTY if content would be lost.
func (r *reverter) removeSaved(ctx context.Context, in *os.File, name string) error {
	st, err := statEntry(in, name)
	switch {
	case err != nil:
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case st.Mode&unix.S_IFMT == unix.S_IFDIR:
		return r.removeSavedDir(ctx, in, name)
	case st.Mode&unix.S_IFMT != unix.S_IFREG:
		return sys.UnlinkIfPresent(in, name)
	}
	file, err := r.trees.share.LeaseForReading(fstree.Handle{Number: st.Ino})
	if errors.Is(err, unix.EAGAIN) {
		return unix.ENOTEMPTY
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	isSaved, err := r.isSaved(ctx, file)
	if err != nil {
		return err
	}
	if !isSaved || file.IsAwaited() {
		return unix.ENOTEMPTY
	}
	return sys.UnlinkIfPresent(in, name)
}

func (r *reverter) removeSavedDir(ctx context.Context, in *os.File, name string) error {
	dir, err := openPlainDir(in, name)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	names, err := listDir(dir)
	if err != nil {
		return err
	}
	for _, inner := range names {
		if err := r.removeSaved(ctx, dir, inner); err != nil && !errors.Is(err, unix.ENOTEMPTY) {
			return err
		}
	}
	return removePlainDir(in, name)
}
