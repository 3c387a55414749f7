package btrfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// DirName is the name of btrmesh's private directory in a pool.
const DirName = ".btrmesh"

// sendName is the subdirectory of .btrmesh that contains the tasks' snapshot holds.
const sendName = "send"

// Dir opens the directory below .btrmesh that parts names, or .btrmesh itself if parts is empty. It
// creates missing directories with mode 0700. No component may be a symbolic link, and .btrmesh
// must be owned by root and inaccessible to other users. The caller closes the file.
func (p *Pool) Dir(parts ...string) (*os.File, error) { return p.privateDir(sys.MakeDir, parts) }

// FindDir is like Dir, but returns fs.ErrNotExist instead of creating a directory.
func (p *Pool) FindDir(parts ...string) (*os.File, error) { return p.privateDir(sys.Subdir, parts) }

func (p *Pool) privateDir(open func(in *os.File, name string) (*os.File, error), parts []string) (*os.File, error) {
	dir, err := open(p.dir, DirName)
	if err != nil {
		return nil, sys.Fail("open private directory", p.path+"/"+DirName, err)
	}
	if err := checkPrivate(dir); err != nil {
		return nil, sys.Fail("open private directory", dir.Name(), errors.Join(err, dir.Close()))
	}
	for _, part := range parts {
		next, err := open(dir, part)
		if err := errors.Join(err, dir.Close()); err != nil {
			return nil, sys.Fail("open private directory", dir.Name()+"/"+part, err)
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

// OpenBeneath opens path below dir with the given open(2) flags. The path may have several
// components. OpenBeneath returns ELOOP if the path contains a symbolic link, and EXDEV if it
// crosses a mount point or escapes dir.
func OpenBeneath(dir *os.File, path string, flags int) (*os.File, error) {
	fd, err := sys.Openat2(dir, path, flags, 0, unix.RESOLVE_NO_XDEV)
	if err != nil {
		return nil, fmt.Errorf("open %q: %w", path, err)
	}
	return os.NewFile(uintptr(fd), path), nil
}

// ConversionPrefix begins the name of a conversion's directory at the top of the outer subvolume.
const ConversionPrefix = DirName + "-convert-"
