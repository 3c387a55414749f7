package receive

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// dirEntry is a name in an open directory. Its methods do not follow symbolic links, except
// for chmod, whose caller must check that the entry is not one.
type dirEntry struct {
	dir  *openDirectory
	name string // one component; "." for the directory itself
}

func (s dirEntry) fd() int { return int(s.dir.file.Fd()) }

// proc returns a /proc path to the entry, for system calls that have no *at variant.
func (s dirEntry) proc() string { return fmt.Sprintf("/proc/self/fd/%d/%s", s.fd(), s.name) }

func (s dirEntry) stat() (st unix.Stat_t, err error) {
	err = unix.Fstatat(s.fd(), s.name, &st, unix.AT_SYMLINK_NOFOLLOW)
	return st, err
}

func (s dirEntry) chmod(mode uint32) error { return unix.Fchmodat(s.fd(), s.name, mode, 0) }

func (s dirEntry) chown(uid, gid int) error {
	return unix.Fchownat(s.fd(), s.name, uid, gid, unix.AT_SYMLINK_NOFOLLOW)
}

func (s dirEntry) setTimes(times *[2]unix.Timespec) error {
	return unix.UtimesNanoAt(s.fd(), s.name, times[:], unix.AT_SYMLINK_NOFOLLOW)
}

func (s dirEntry) setXattr(name string, value []byte) error {
	return unix.Lsetxattr(s.proc(), name, value, 0)
}

// removeXattrs removes the named attributes, ignoring missing ones.
func (s dirEntry) removeXattrs(names ...string) error {
	for _, name := range names {
		if err := unix.Lremovexattr(s.proc(), name); err != nil && !isNoXattr(err) {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	}
	return nil
}

// clearNoCOW allows compression on a directory or empty file by clearing the NOCOW flag it
// inherited from its parent or the mount options.
func (s dirEntry) clearNoCOW() error {
	const noCOW = 0x800000 // FS_NOCOW_FL of linux/fs.h
	st, err := s.stat()
	if kind := st.Mode & unix.S_IFMT; err != nil || kind != unix.S_IFREG && kind != unix.S_IFDIR {
		return err // other types have no flags, and opening them can have side effects
	}
	file, err := btrfs.OpenBeneath(s.dir.file, s.name, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer release(file)
	flags, err := unix.IoctlGetUint32(int(file.Fd()), unix.FS_IOC_GETFLAGS)
	if err != nil || flags&noCOW == 0 {
		return err
	}
	return unix.IoctlSetPointerInt(int(file.Fd()), unix.FS_IOC_SETFLAGS, int(flags&^noCOW))
}

func openDir(dir *os.File, path string) (*os.File, error) {
	return btrfs.OpenBeneath(dir, path, unix.O_RDONLY|unix.O_DIRECTORY)
}

// openRegular opens path below dir if it is a regular file. It checks the type first, because
// opening a device or FIFO has side effects.
func openRegular(dir *os.File, path string, flags int) (*os.File, error) {
	probe, err := btrfs.OpenBeneath(dir, path, unix.O_PATH|unix.O_NOFOLLOW)
	if err != nil {
		return nil, err
	}
	defer release(probe)
	var st unix.Stat_t
	if err := unix.Fstat(int(probe.Fd()), &st); err != nil {
		return nil, fmt.Errorf("stat %q: %w", path, err)
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil, ruleError(ruleRegular, fmt.Errorf("%q is %s", path, kindName(st.Mode)))
	}
	return btrfs.OpenBeneath(dir, path, flags)
}

// release closes c and ignores the error. Use it for read-only files and on error paths.
func release(c io.Closer) { _ = c.Close() }

// kindName names the file type in a mode.
func kindName(mode uint32) string {
	switch mode & unix.S_IFMT {
	case unix.S_IFDIR:
		return "a directory"
	case unix.S_IFLNK:
		return "a symbolic link"
	case unix.S_IFCHR, unix.S_IFBLK:
		return "a device"
	case unix.S_IFIFO:
		return "a fifo"
	case unix.S_IFSOCK:
		return "a socket"
	}
	return "a regular file"
}
