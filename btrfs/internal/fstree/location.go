package fstree

import (
	"os"
	"runtime"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// Location identifies a directory by subvolume ID and path within that subvolume. The subvolume's
// root has the empty path.
type Location struct {
	Tree uint64
	Path string
}

// DirPath returns the path of a directory within its subvolume, or "" for the root.
type DirPath func(InodeID) (string, error)

// InodeID is an inode number in a subvolume.
type InodeID struct{ Tree, Number uint64 }

// LookupArgs is struct btrfs_ioctl_ino_lookup_args.
type LookupArgs struct {
	tree, inode uint64
	name        [4080]byte
}

// LookupDir asks the kernel for the path of a directory. Tree 0 means the subvolume that contains
// fs; the result has its actual ID.
func LookupDir(fs *os.File, i InodeID) (Location, error) {
	args := LookupArgs{tree: i.Tree, inode: i.Number}
	if err := sys.Ioctl(fs, sys.IocInoLookup, unsafe.Pointer(&args)); err != nil {
		return Location{}, sys.FailIoctl("look up directory", fs.Name(), err)
	}
	return Location{args.tree, strings.TrimSuffix(unix.ByteSliceToString(args.name[:]), "/")}, nil
}

// FindDir returns a DirPath that queries the kernel.
func FindDir(fs *os.File) DirPath {
	return func(i InodeID) (string, error) {
		if i.Number == RootInode {
			return "", nil
		}
		at, err := LookupDir(fs, i)
		return at.Path, err
	}
}

// LocationOf returns the current location of dir.
func LocationOf(dir *os.File) (Location, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		return Location{}, sys.Fail("inspect", dir.Name(), err)
	}
	runtime.KeepAlive(dir)
	return LookupDir(dir, InodeID{0, st.Ino})
}
