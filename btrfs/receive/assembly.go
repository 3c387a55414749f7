package receive

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Assembly builds a share and its nested subvolumes in the staging area, so that the whole tree appears
// at once. Paths are relative to the share, which is "." and must be added first. No method follows a
// symbolic link. Sweep removes an assembly that a crash left. It is not safe for concurrent use.
type Assembly interface {
	// Add makes a writable snapshot of snap at a path that is free or a placeholder, and returns its UUID.
	// The stubs in it become ordinary directories.
	Add(ctx context.Context, snap Received, at string) (btrfs.UUID, error)
	// AddEmpty is like Add, but creates an empty subvolume.
	AddEmpty(at string) (btrfs.UUID, error)
	// AddDir creates an empty directory, unless the path exists.
	AddDir(at string) error
	// IsPlaceholder reports whether a path is an empty directory and not a subvolume.
	IsPlaceholder(at string) (bool, error)
	// Open opens a directory.
	Open(at string) (*os.File, error)
	// Remove deletes a file if it exists.
	Remove(name string) error
	// Publish restores the inode flags, and durably makes the tree the share name. Its errors are those of [Target.Restore].
	Publish(ctx context.Context, name string) error
	// Close discards the tree unless it was published.
	Close() error
}

const assemblyPrefix = "assembly-"

type assembly struct {
	target   *Target
	incoming *os.File
	name     string // in incoming
	dir      *os.File
	root     string   // name of the share in dir
	added    []string // the paths of the snapshots in the tree
}

// Assemble starts an Assembly. The caller must call Close.
func (t *Target) Assemble() (Assembly, error) {
	incoming, err := t.pool.Dir(incomingName)
	if err != nil {
		return nil, err
	}
	a := &assembly{target: t, incoming: incoming, name: assemblyPrefix + rand.Text(), root: temporaryName("share")}
	t.claim(a.name) // the name is unique
	a.dir, err = t.pool.Dir(incomingName, a.name)
	if err != nil {
		t.unclaim(a.name)
		release(incoming)
		return nil, err
	}
	return a, nil
}

func (a *assembly) Open(at string) (*os.File, error) {
	return btrfs.OpenBeneath(a.dir, path.Join(a.root, at), unix.O_RDONLY|unix.O_DIRECTORY)
}

// inParent calls change with the directory that contains a path, and keeps that directory's times.
func (a *assembly) inParent(at string, change func(dir *os.File, name string) error) error {
	full := path.Join(a.root, at)
	dir, err := btrfs.OpenBeneath(a.dir, path.Dir(full), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer release(dir)
	var before unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &before); err != nil {
		return fmt.Errorf("inspect the parent of %s: %w", at, err)
	}
	return btrfs.WhileUnlocked(dir, func() error {
		if err := change(dir, path.Base(full)); err != nil {
			return fmt.Errorf("%s: %w", at, err)
		}
		if err := unix.UtimesNanoAt(int(dir.Fd()), ".", []unix.Timespec{before.Atim, before.Mtim}, 0); err != nil {
			return fmt.Errorf("set the times of the parent of %s: %w", at, err)
		}
		return nil
	})
}

func (a *assembly) Add(ctx context.Context, snap Received, at string) (btrfs.UUID, error) {
	err := a.inParent(at, func(dir *os.File, name string) error { return a.target.copyTo(ctx, snap, dir, name) })
	if err != nil {
		return btrfs.UUID{}, fmt.Errorf("restore %s: %w", snap.Dir, err)
	}
	a.added = append(a.added, at)
	if snap.Source == "" { // a received snapshot has ordinary directories already
		if err := a.replaceStubs(ctx, at); err != nil {
			return btrfs.UUID{}, fmt.Errorf("replace the stubs of %s: %w", snap.Dir, err)
		}
	}
	return a.uuidOf(at)
}

func (a *assembly) replaceStubs(ctx context.Context, at string) error {
	root, err := a.Open(at)
	if err != nil {
		return err
	}
	defer release(root)
	stubs, err := btrfs.OwnStubs(ctx, root)
	if err != nil {
		return err
	}
	for _, stub := range stubs {
		if err := a.replacePlaceholder(path.Join(at, stub), makePrivateDir); err != nil {
			return err
		}
	}
	return nil
}

func makePrivateDir(dir *os.File, name string) error {
	return os.NewSyscallError("mkdir", unix.Mkdirat(int(dir.Fd()), name, 0o700))
}

// replacePlaceholder creates a directory or subvolume. A snapshot does not record the owner and mode of
// a nested subvolume, so it gets those of its parent.
func (a *assembly) replacePlaceholder(at string, create func(dir *os.File, name string) error) error {
	return a.inParent(at, func(dir *os.File, name string) error {
		if err := removeEmptyDir(dir, name); err != nil {
			return err
		}
		if err := create(dir, name); err != nil {
			return err
		}
		var parent unix.Stat_t
		if err := unix.Fstat(int(dir.Fd()), &parent); err != nil {
			return os.NewSyscallError("stat", err)
		}
		if err := unix.Fchownat(int(dir.Fd()), name, int(parent.Uid), int(parent.Gid), unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return os.NewSyscallError("chown", err)
		}
		return os.NewSyscallError("chmod", unix.Fchmodat(int(dir.Fd()), name, parent.Mode&0o7777, 0))
	})
}

func (a *assembly) AddEmpty(at string) (btrfs.UUID, error) {
	if err := a.replacePlaceholder(at, btrfs.CreateSubvolume); err != nil {
		return btrfs.UUID{}, fmt.Errorf("create subvolume: %w", err)
	}
	return a.uuidOf(at)
}

func (a *assembly) AddDir(at string) error {
	dir, err := a.Open(at)
	if errors.Is(err, fs.ErrNotExist) {
		return a.replacePlaceholder(at, makePrivateDir)
	}
	if err != nil {
		return err
	}
	return dir.Close()
}

func (a *assembly) uuidOf(at string) (btrfs.UUID, error) {
	root, err := a.Open(at)
	if err != nil {
		return btrfs.UUID{}, err
	}
	defer release(root)
	info, err := btrfs.Info(root)
	if err != nil {
		return btrfs.UUID{}, err
	}
	return info.UUID, nil
}

func (a *assembly) IsPlaceholder(at string) (bool, error) {
	dir, err := a.Open(at)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer release(dir)
	if _, err := btrfs.Info(dir); !errors.Is(err, btrfs.ErrNotSubvolume) {
		return false, err
	}
	_, err = dir.Readdirnames(1)
	if errors.Is(err, io.EOF) {
		return true, nil
	}
	return false, err
}

func (a *assembly) Remove(name string) error {
	return a.inParent(name, func(dir *os.File, name string) error { return discardEntry(dir, name, 0) })
}

func (a *assembly) Publish(ctx context.Context, name string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	for _, at := range a.added {
		if err := a.restoreFlags(ctx, at); err != nil {
			return fmt.Errorf("create share %s: %w", path.Join(name, at), err)
		}
	}
	if err := a.publish(name); err != nil {
		return fmt.Errorf("create share %s: %w", name, err)
	}
	a.target.log.Info("snapshot restored", "as", name)
	return nil
}

func (a *assembly) restoreFlags(ctx context.Context, at string) error {
	subvolume, err := a.Open(at)
	if err != nil {
		return err
	}
	defer release(subvolume)
	return btrfs.RestoreFlags(ctx, subvolume, a.dir)
}

func (a *assembly) publish(name string) error {
	root, err := a.Open(".")
	if err != nil {
		return err
	}
	defer release(root)
	dir, entry, err := a.target.pool.Place(name)
	if err != nil {
		return err
	}
	defer release(dir)
	if err := btrfs.SyncFS(a.dir); err != nil { // the tree must be durable before it has a name
		return err
	}
	if err := removeEmptyDir(dir, entry); err != nil {
		return err
	}
	err = btrfs.WhileUnlocked(root, func() error {
		err := unix.Renameat2(int(a.dir.Fd()), a.root, int(dir.Fd()), entry, unix.RENAME_NOREPLACE)
		if errors.Is(err, unix.EXDEV) {
			err = a.renameAcrossMounts(dir, entry)
		}
		return os.NewSyscallError("rename", err)
	})
	if err != nil {
		return err
	}
	return btrfs.SyncFS(a.dir)
}

// renameAcrossMounts moves the tree into a directory of the pool that is reached through another mount,
// such as that of an enclosing share.
func (a *assembly) renameAcrossMounts(dir *os.File, entry string) error {
	var there unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &there); err != nil {
		return err
	}
	if there.Flags&unix.ST_RDONLY != 0 {
		return unix.EROFS
	}
	handle, _, err := unix.NameToHandleAt(int(dir.Fd()), "", unix.AT_EMPTY_PATH)
	if err != nil {
		return err
	}
	fd, err := unix.OpenByHandleAt(int(a.dir.Fd()), handle, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC)
	if err != nil {
		return unix.EXDEV // it is another file system
	}
	reopened := os.NewFile(uintptr(fd), dir.Name())
	defer release(reopened)
	want, err := dir.Stat()
	if err != nil {
		return err
	}
	have, err := reopened.Stat()
	if err != nil {
		return err
	}
	if !os.SameFile(want, have) {
		return unix.EXDEV
	}
	return unix.Renameat2(int(a.dir.Fd()), a.root, fd, entry, unix.RENAME_NOREPLACE)
}

func (a *assembly) Close() error {
	defer release(a.incoming)
	defer a.target.unclaim(a.name)
	release(a.dir)
	return a.target.discard(a.incoming, a.name)
}

// discardNested deletes the subvolumes that are nested in an open subvolume.
func (t *Target) discardNested(subvolume *os.File) error {
	nested, err := btrfs.NestedPaths(subvolume)
	if err != nil {
		return err
	}
	for _, at := range nested {
		dir, err := btrfs.OpenBeneath(subvolume, path.Dir(at), unix.O_RDONLY|unix.O_DIRECTORY)
		if err != nil {
			return err
		}
		err = btrfs.WhileUnlocked(dir, func() error { return t.discard(dir, path.Base(at)) })
		release(dir)
		if err != nil {
			return err
		}
	}
	return nil
}

// MarkPromoted records that the subvolume share, which was made from snap and is or will be called name,
// takes over from a replica. The mark lapses if that subvolume is deleted, as with an unfinished
// Assembly. For an already promoted replica, it returns the existing Promotion and [ErrPromoted].
func (t *Target) MarkPromoted(ctx context.Context, replica Replica, snap Received, share btrfs.UUID, name string) (Promotion, error) {
	mark, err := t.promote(ctx, replica, snap, name, func() (btrfs.UUID, error) { return share, nil })
	if err != nil {
		return mark, fmt.Errorf("promote %s: %w", replica.Share, err)
	}
	return mark, nil
}
