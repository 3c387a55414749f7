package unpack

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// Names of unfinished snapshots in the destination directory.
const (
	stagingPrefix = btrfs.DirName + "-receive-" // random text follows
	sealingSuffix = ".sealing"
	stagedName    = "data"
)

// staging is a private directory in which one snapshot is built. It must be private because files get their
// permissions after they are created. Its owner holds a lock on it, which the kernel releases on a crash.
type staging struct {
	into *os.File // destination directory
	dir  *os.File // staging directory inside it
	name string   // name of dir
}

// newStaging creates a staging directory and removes those left by killed processes.
func newStaging(into *os.File) (*staging, error) {
	if err := flock(into, unix.LOCK_EX); err != nil { // keeps other sweeps away until the new directory is locked
		return nil, err
	}
	defer flock(into, unix.LOCK_UN) //nolint:errcheck // closing the file also unlocks it
	if err := sweep(into); err != nil {
		return nil, err
	}
	s := &staging{into: into, name: stagingPrefix + rand.Text()}
	if err := unix.Mkdirat(int(into.Fd()), s.name, 0o700); err != nil {
		return nil, &os.PathError{Op: "mkdir", Path: into.Name() + "/" + s.name, Err: err}
	}
	var err error
	if s.dir, err = openDirIn(into, s.name); err != nil {
		return nil, errors.Join(err, discard(into, s.name))
	}
	if err := flock(s.dir, unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// sweep removes the staging entries that no process has locked.
func sweep(into *os.File) error {
	again, err := openDirIn(into, ".")
	if err != nil {
		return err
	}
	defer again.Close() //nolint:errcheck // opened for reading
	names, err := again.Readdirnames(-1)
	if err != nil {
		return err
	}
	for _, name := range names {
		if isStagingName(name) {
			err = errors.Join(err, sweepOne(into, name))
		}
	}
	return err
}

// isStagingName reports whether name has the form that newStaging and publish use.
func isStagingName(name string) bool {
	random, found := strings.CutPrefix(strings.TrimSuffix(name, sealingSuffix), stagingPrefix)
	return found && len(random) == len(rand.Text())
}

func sweepOne(into *os.File, name string) error {
	dir, err := openDirIn(into, name)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	err = flock(dir, unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil
	}
	if err != nil {
		return err
	}
	return discard(into, name)
}

// publish seals the snapshot and renames it, failing with EEXIST if name is taken. A read-only subvolume
// cannot move to another directory, so it leaves the staging directory under a hidden name first.
func (s *staging) publish(applied *receive.Applied, name string) error {
	if err := flock(applied.Root, unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return err
	}
	if err := move(s.dir, stagedName, s.into, s.name+sealingSuffix); err != nil {
		return err
	}
	if err := receive.Seal(applied, time.Time{}); err != nil {
		return err
	}
	if err := move(s.into, s.name+sealingSuffix, s.into, name); err != nil {
		return err
	}
	return btrfs.Sync(s.into)
}

// close removes everything that was not published.
func (s *staging) close() error {
	return errors.Join(discard(s.into, s.name+sealingSuffix), discard(s.into, s.name), s.dir.Close())
}

// discard removes a staged subvolume, or a staging directory with its subvolume. A missing entry is not an error.
func discard(parent *os.File, name string) error {
	dir, err := openDirIn(parent, name)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	subvolume, err := btrfs.Info(dir)
	if err == nil {
		return btrfs.DeleteByID(parent, subvolume.ID)
	}
	if !errors.Is(err, btrfs.ErrNotSubvolume) {
		return err
	}
	if err := discard(dir, stagedName); err != nil {
		return err
	}
	if err := unix.Unlinkat(int(parent.Fd()), name, unix.AT_REMOVEDIR); err != nil {
		return &os.PathError{Op: "rmdir", Path: dir.Name(), Err: err}
	}
	return nil
}

func move(from *os.File, name string, to *os.File, newName string) error {
	if err := unix.Renameat2(int(from.Fd()), name, int(to.Fd()), newName, unix.RENAME_NOREPLACE); err != nil {
		return &os.LinkError{Op: "rename", Old: from.Name() + "/" + name, New: to.Name() + "/" + newName, Err: err}
	}
	return nil
}

// openDirIn opens a subdirectory of dir without following symbolic links.
func openDirIn(dir *os.File, name string) (*os.File, error) {
	path := dir.Name() + "/" + name
	fd, err := unix.Openat(int(dir.Fd()), name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), nil
}

// flock changes the lock on an open file; see flock(2).
func flock(f *os.File, how int) error {
	for {
		err := unix.Flock(int(f.Fd()), how)
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("lock %s: %w", f.Name(), err)
		}
	}
}
