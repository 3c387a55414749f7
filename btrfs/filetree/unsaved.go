package filetree

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// ErrUnsaved means that replacing a file would lose writes that no snapshot has.
var ErrUnsaved = errors.New("replacing it would lose data")

// FileTime returns the time by the clock that the kernel uses for files.
func FileTime() (time.Time, error) {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_REALTIME, &now); err != nil {
		return time.Time{}, os.NewSyscallError("clock_gettime", err)
	}
	return time.Unix(now.Unix()), nil
}

// IsInSubvolume reports whether the directory base is the given subvolume, and a path below it leads into no mount or
// nested subvolume. A snapshot then has that path. If the path is missing, its nearest parent decides.
func IsInSubvolume(base string, subvolume btrfs.UUID, path string) (bool, error) {
	top, err := OpenDir(base, ".")
	if err != nil {
		return false, err
	}
	defer release(top)
	dest, err := OpenDestination(top, path)
	if err != nil {
		return false, err
	}
	defer dest.Close()
	info, err := btrfs.Info(top)
	if errors.Is(err, btrfs.ErrNotBtrfs) || errors.Is(err, btrfs.ErrNotSubvolume) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	outer, err := node{top, "."}.stat()
	if err != nil {
		return false, err
	}
	inner, err := node{dest.node.dir, "."}.stat()
	if err != nil {
		return false, err
	}
	isNested := inner.Dev != outer.Dev // each subvolume has its own device number
	return info.UUID == subvolume && !dest.OtherMount && !isNested, nil
}

// CheckClosed returns ErrUnsaved if the destination is a regular file that is open for writing.
func (d *Destination) CheckClosed() error {
	now, err := FileTime()
	if err != nil {
		return err
	}
	return d.node.checkSaved(d.node.name, now)
}

// checkSaved fails if n is a regular file that has changed since savedAt or is open for writing. The zero time
// accepts any file.
func (n node) checkSaved(name string, savedAt time.Time) error {
	if savedAt.IsZero() {
		return nil
	}
	st, err := n.stat()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil
	}
	switch isOpen, err := n.hasWriter(); {
	case err != nil:
		return fmt.Errorf("check %s for writers: %w", name, err)
	case isOpen:
		return fmt.Errorf("%s is open for writing, so %w", name, ErrUnsaved)
	}
	now, err := FileTime()
	if err != nil {
		return err
	}
	// A time in the future comes from a clock that has since been corrected.
	if changed := time.Unix(st.Ctim.Unix()); changed.After(savedAt) && !changed.After(now) {
		return fmt.Errorf("%s has changed during the restore, so %w", name, ErrUnsaved)
	}
	return nil
}

// hasWriter reports whether a regular file is open for writing, even by the kernel. It then refuses a read lease.
func (n node) hasWriter() (bool, error) {
	file, err := openBeneath(n.dir, n.name, unix.O_NONBLOCK)
	if errors.Is(err, unix.EAGAIN) { // a file server has a write lease
		return true, nil
	}
	if err != nil {
		return false, err
	}
	defer release(file)
	_, err = unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if errors.Is(err, unix.EAGAIN) {
		return true, nil
	}
	if err != nil {
		return false, os.NewSyscallError("take a lease", err)
	}
	_, err = unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_UNLCK) // a child process that is being started shares the descriptor
	if errors.Is(err, unix.EAGAIN) {                                 // it has expired
		return false, nil
	}
	return false, os.NewSyscallError("end a lease", err)
}
