package btrfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// DirName is the name of btrmesh's private directory in a pool.
const DirName = ".btrmesh"

// sendName is the subdirectory of .btrmesh that contains the tasks' snapshot holds.
const sendName = "send"

// Dir opens the directory below .btrmesh that parts names, or .btrmesh itself if parts is empty. It
// creates missing directories with mode 0700. No component may be a symbolic link, and .btrmesh
// must be owned by root and inaccessible to other users. The caller closes the file.
func (p *Pool) Dir(parts ...string) (*os.File, error) { return p.privateDir(makeDir, parts) }

// FindDir is like Dir, but returns fs.ErrNotExist instead of creating a directory.
func (p *Pool) FindDir(parts ...string) (*os.File, error) { return p.privateDir(subdir, parts) }

func (p *Pool) privateDir(open func(in *os.File, name string) (*os.File, error), parts []string) (*os.File, error) {
	dir, err := open(p.dir, DirName)
	if err != nil {
		return nil, fail("open private directory", p.path+"/"+DirName, err)
	}
	if err := checkPrivate(dir); err != nil {
		return nil, fail("open private directory", dir.Name(), errors.Join(err, dir.Close()))
	}
	for _, part := range parts {
		next, err := open(dir, part)
		if err := errors.Join(err, dir.Close()); err != nil {
			return nil, fail("open private directory", dir.Name()+"/"+part, err)
		}
		dir = next
	}
	return dir, nil
}

// checkPrivate verifies that only root can access dir. Replicas may contain setuid files and device
// nodes from other machines.
func checkPrivate(dir *os.File) error {
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		return err
	}
	runtime.KeepAlive(dir)
	if st.Uid != 0 {
		return fmt.Errorf("owned by uid %d, but must be owned by root: %w", st.Uid, fs.ErrPermission)
	}
	if st.Mode&0o077 != 0 {
		return fmt.Errorf("mode %#o allows access by other users: %w", st.Mode&0o7777, fs.ErrPermission)
	}
	return nil
}

// subdir opens the directory name in dir.
func subdir(dir *os.File, name string) (*os.File, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	return openBeneath(dir, name, unix.O_RDONLY|unix.O_DIRECTORY, 0)
}

// makeDir opens the directory name in dir, creating it if necessary.
func makeDir(dir *os.File, name string) (*os.File, error) {
	file, err := subdir(dir, name)
	if !errors.Is(err, unix.ENOENT) {
		return file, err
	}
	err = unix.Mkdirat(int(dir.Fd()), name, 0o700)
	runtime.KeepAlive(dir)
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return nil, err
	}
	return subdir(dir, name)
}

// OpenBeneath opens path below dir with the given open(2) flags. The path may have several
// components. OpenBeneath returns ELOOP if the path contains a symbolic link, and EXDEV if it
// crosses a mount point or escapes dir.
func OpenBeneath(dir *os.File, path string, flags int) (*os.File, error) {
	fd, err := openat2(dir, path, flags, 0, unix.RESOLVE_NO_XDEV)
	if err != nil {
		return nil, fmt.Errorf("open %q: %w", path, err)
	}
	return os.NewFile(uintptr(fd), path), nil
}

// openBeneath is like OpenBeneath, but may cross mount points and returns bare errnos.
func openBeneath(dir *os.File, path string, flags int, mode uint64) (*os.File, error) {
	fd, err := openat2(dir, path, flags, mode, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), dir.Name()+"/"+path), nil
}

func openat2(dir *os.File, path string, flags int, mode, resolve uint64) (int, error) {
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

// errnoOf unwraps err to its errno, if any, so that a wrapper does not repeat the operation and
// path.
func errnoOf(err error) error {
	if errno, ok := errors.AsType[unix.Errno](err); ok {
		return errno
	}
	return err
}

// maxName is the longest name of a directory entry, in bytes (BTRFS_NAME_LEN).
const maxName = 255

// checkName verifies that name is a single path component.
func checkName(name string) error {
	switch {
	case name == "":
		return errors.New("the name is empty")
	case name == "." || name == "..":
		return errors.New(`the name must not be "." or ".."`)
	case len(name) > maxName:
		return unix.ENAMETOOLONG
	case strings.ContainsAny(name, "/\x00"):
		return errors.New("the name contains a slash or a NUL byte")
	}
	return nil
}
