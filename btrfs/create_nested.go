package btrfs

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// CreateNested creates an empty subvolume at a path relative to parent, along with missing directories, and
// commits. It replaces an empty directory or a stub, and returns fs.ErrExist if other data is in the way.
// If the path is a subvolume already, CreateNested returns that one. Existing directories keep their times.
func (p *Pool) CreateNested(ctx context.Context, parent Share, at string) (_ Share, err error) {
	defer wrapError("create nested subvolume", path.Join(parent.Name, at), &err)
	if ctx.Err() != nil {
		return Share{}, context.Cause(ctx)
	}
	if !isCleanRelative(at) || at == "." {
		return Share{}, fs.ErrInvalid
	}
	dir, err := p.openKnown(parent.ID, parent.UUID)
	if err != nil {
		return Share{}, err
	}
	defer func() { _ = dir.Close() }() // opened for reading
	parts := strings.Split(at, "/")
	for i, name := range parts {
		open := ensureDir
		if i == len(parts)-1 {
			open = ensureSubvolume
		}
		next, err := open(dir, name)
		if errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
			return Share{}, errors.Join(fs.ErrExist, err)
		}
		if err != nil {
			return Share{}, err
		}
		_ = dir.Close() // opened for reading
		dir = next
	}
	if err := Sync(dir); err != nil {
		return Share{}, err
	}
	info, err := Info(dir)
	if err != nil {
		return Share{}, err
	}
	return p.ShareByUUID(ctx, info.UUID)
}

// ensureDir opens the directory name in dir, and creates it if necessary.
func ensureDir(dir *os.File, name string) (*os.File, error) {
	found, err := OpenBeneath(dir, name, unix.O_RDONLY|unix.O_DIRECTORY)
	if !errors.Is(err, unix.ENOENT) {
		return found, err
	}
	if err := keepingTimes(dir, func() error { return makePlainDir(dir, name) }); err != nil {
		return nil, err
	}
	return OpenBeneath(dir, name, unix.O_RDONLY|unix.O_DIRECTORY)
}

// ensureSubvolume opens the subvolume name in dir, and creates it if necessary.
func ensureSubvolume(dir *os.File, name string) (*os.File, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		return nil, err
	}
	// The tree shows the entry itself, even if something is mounted on it.
	outer, err := lookupDir(dir, inode{number: rootInode})
	if err != nil {
		return nil, err
	}
	subvolumes, err := fileTree{dir, outer.tree}.nestedEntries()
	if err != nil {
		return nil, err
	}
	if id, found := subvolumes[entryName{st.Ino, name}]; found {
		return OpenByID(dir, id)
	}
	err = keepingTimes(dir, func() error {
		if err := removePlainDir(dir, name); err != nil && !errors.Is(err, unix.ENOENT) {
			return err // ENOTEMPTY matches fs.ErrExist
		}
		return CreateSubvolume(dir, name)
	})
	if err != nil {
		return nil, err
	}
	return OpenBeneath(dir, name, unix.O_RDONLY|unix.O_DIRECTORY)
}

// keepingTimes calls change and then gives dir its previous times.
func keepingTimes(dir *os.File, change func() error) error {
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		return err
	}
	if err := change(); err != nil {
		return err
	}
	return unix.UtimesNanoAt(int(dir.Fd()), ".", []unix.Timespec{st.Atim, st.Mtim}, 0)
}
