package sys

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// Subdir opens the directory name in dir.
func Subdir(dir *os.File, name string) (*os.File, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	return OpenBeneath(dir, name, unix.O_RDONLY|unix.O_DIRECTORY, 0)
}

// MakeDir opens the directory name in dir, creating it if necessary.
func MakeDir(dir *os.File, name string) (*os.File, error) {
	file, err := Subdir(dir, name)
	if !errors.Is(err, unix.ENOENT) {
		return file, err
	}
	err = unix.Mkdirat(int(dir.Fd()), name, 0o700)
	runtime.KeepAlive(dir)
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return nil, err
	}
	return Subdir(dir, name)
}

// OpenBeneath is like btrfs.OpenBeneath, but may cross mount points and returns bare errnos.
func OpenBeneath(dir *os.File, path string, flags int, mode uint64) (*os.File, error) {
	fd, err := Openat2(dir, path, flags, mode, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), dir.Name()+"/"+path), nil
}

func Openat2(dir *os.File, path string, flags int, mode, resolve uint64) (int, error) {
	resolve |= unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_MAGICLINKS
	for {
		how := unix.OpenHow{Flags: uint64(flags | unix.O_CLOEXEC), Mode: mode, Resolve: resolve}
		fd, err := unix.Openat2(int(dir.Fd()), path, &how)
		runtime.KeepAlive(dir)
		if !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.EAGAIN) {
			return fd, err
		}
	}
}

// ErrnoOf unwraps err to its errno, if any, so that a wrapper does not repeat the operation and
// path.
func ErrnoOf(err error) error {
	if errno, ok := errors.AsType[unix.Errno](err); ok {
		return errno
	}
	return err
}

// MaxName is the longest name of a directory entry, in bytes (BTRFS_NAME_LEN).
const MaxName = 255

// CheckName verifies that name is a single path component.
func CheckName(name string) error {
	switch {
	case name == "":
		return errors.New("the name is empty")
	case name == "." || name == "..":
		return errors.New(`the name must not be "." or ".."`)
	case len(name) > MaxName:
		return unix.ENAMETOOLONG
	case strings.ContainsAny(name, "/\x00"):
		return errors.New("the name contains a slash or a NUL byte")
	}
	return nil
}

// CutDir removes dir from the front of p, if p is below it.
func CutDir(p, dir string) (string, bool) {
	if dir == "" {
		return p, true
	}
	return strings.CutPrefix(p, dir+"/")
}

func UnlinkIfPresent(dir *os.File, name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	err := unix.Unlinkat(int(dir.Fd()), name, 0)
	runtime.KeepAlive(dir)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	return err
}

// IsWithin reports whether a path is dir or lies below it. Every path lies below "".
func IsWithin(name, dir string) bool {
	return dir == "" || name == dir || strings.HasPrefix(name, dir+"/")
}

// IsCleanRelative reports whether name is a clean path that cannot escape its directory.
func IsCleanRelative(name string) bool {
	return path.Clean(name) == name && filepath.IsLocal(name) && !strings.Contains(name, "\x00")
}
