package filetree

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// Reasons for refusing a destination.
var (
	ErrSymlink  = errors.New("is a symbolic link, which a restore does not follow")
	ErrConflict = errors.New("a directory and a file cannot replace each other")
	ErrNested   = errors.New("is now a separate subvolume or mount")
)

// Destination is the place at which a restore creates or replaces an entry.
type Destination struct {
	Exists bool
	IsDir  bool
	// MissingParents counts the directories above the path that do not exist. The destination is
	// then the topmost of them.
	MissingParents int
	OtherMount     bool // the path leaves the mount of the base directory
	// Host is the topmost directory on the path in which the entry can be staged, relative to the base directory. A rename
	// crosses no subvolume or mount, and leaves no immutable directory.
	Host string

	// Subvolume makes a Writer create a new tree as a subvolume, if the destination is on btrfs.
	Subvolume bool

	node node

	stagedBy *Writer // if it is inside a staged tree
	stagedAt string  // its path there
}

// OpenDir opens the directory path below base. Only base may contain symbolic links.
func OpenDir(base, path string) (*os.File, error) {
	dir, err := os.OpenFile(base, unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer release(dir)
	return openBeneath(dir, path, unix.O_DIRECTORY)
}

// OpenDestination looks up a path below base without changing anything. The caller must call Close.
func OpenDestination(base *os.File, path string) (*Destination, error) {
	if !ValidPath(path) {
		return nil, invalid(path, "malformed path")
	}
	dir, err := node{base, "."}.openDir()
	if err != nil {
		return nil, err
	}
	d := &Destination{node: node{dir, "."}}
	if err := d.descend(strings.Split(path, "/")); err != nil {
		d.Close()
		return nil, &fs.PathError{Op: "open", Path: d.node.name, Err: err}
	}
	return d, nil
}

func (d *Destination) descend(names []string) error {
	base, err := statusOf(d.node.dir)
	if err != nil {
		return err
	}
	host := base
	d.Host = "."
	for i, name := range names {
		d.node.name = name
		remaining := len(names) - 1 - i
		st, err := d.node.stat()
		switch {
		case errors.Is(err, fs.ErrNotExist):
			d.MissingParents = remaining
			return nil
		case err != nil:
			return err
		case remaining == 0 && !isDir(st):
			d.Exists = true
			return nil
		case st.Mode&unix.S_IFMT == unix.S_IFLNK:
			return ErrSymlink
		}
		next, err := d.node.openDir()
		if err != nil {
			return errors.Unwrap(err) // the caller adds the name
		}
		release(d.node.dir)
		d.node = node{next, "."}
		here, err := statusOf(next)
		if err != nil {
			return err
		}
		d.OtherMount = here.mount != base.mount
		if host.isSealed || host.volume != here.volume {
			host = here
			d.Host = strings.Join(names[:i+1], "/")
		}
	}
	d.Exists, d.IsDir = true, true
	return nil
}

// volume identifies the directories between which a rename is possible.
type volume struct{ mount, device uint64 }

// dirStatus says where a directory is.
type dirStatus struct {
	volume
	isSealed bool // no entry can be removed from it
}

func statusOf(dir *os.File) (dirStatus, error) {
	var st unix.Statx_t
	err := unix.Statx(fd(dir), "", unix.AT_EMPTY_PATH, unix.STATX_MNT_ID, &st)
	isSealed := st.Attributes&(unix.STATX_ATTR_IMMUTABLE|unix.STATX_ATTR_APPEND) != 0
	return dirStatus{volume{st.Mnt_id, unix.Mkdev(st.Dev_major, st.Dev_minor)}, isSealed}, err
}

// FileSystem describes the mount that a Destination is on.
type FileSystem struct {
	ReadOnly bool
	InMemory bool
	fidelity fidelity
}

// StoresAnyName reports whether the file system is known to accept every name and to tell all names apart.
func (s FileSystem) StoresAnyName() bool { return s.fidelity == exact }

// FileSystem describes the mount to which a Writer would write.
func (d *Destination) FileSystem() (FileSystem, error) {
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd(d.node.dir), &st); err != nil {
		return FileSystem{}, os.NewSyscallError("statfs", err)
	}
	system := FileSystem{
		ReadOnly: st.Flags&unix.ST_RDONLY != 0, InMemory: st.Type == unix.TMPFS_MAGIC || st.Type == unix.RAMFS_MAGIC, fidelity: partial,
	}
	if st.Type == unix.BTRFS_SUPER_MAGIC && os.Geteuid() == 0 { // another user cannot set owners
		system.fidelity = exact
	}
	return system, nil
}

// MakeDir creates an empty directory with the owner and mode of its parent, whose times it keeps. It does
// nothing if the destination exists or its parent does not.
func (d *Destination) MakeDir() error {
	if d.Exists || d.MissingParents > 0 {
		return nil
	}
	parent, err := node{d.node.dir, "."}.stat()
	if err != nil {
		return err
	}
	if err := unix.Mkdirat(fd(d.node.dir), d.node.name, 0o700); err != nil {
		return &fs.PathError{Op: "create", Path: d.node.name, Err: err}
	}
	dir, err := d.node.openDir()
	if err != nil {
		return err
	}
	defer release(dir)
	system, err := d.FileSystem()
	if err != nil {
		return err
	}
	if err := dir.Chown(int(parent.Uid), int(parent.Gid)); err != nil && !system.fidelity.tolerates(err) {
		return err
	}
	if err := unix.Fchmod(fd(dir), parent.Mode&permissionBits); err != nil && !system.fidelity.tolerates(err) {
		return &fs.PathError{Op: "set mode of", Path: d.node.name, Err: err}
	}
	return os.NewSyscallError("set times", unix.UtimesNanoAt(fd(d.node.dir), ".", []unix.Timespec{parent.Atim, parent.Mtim}, 0))
}

// HasSibling reports whether the directory of a destination that does not exist has, or may have, an entry of some name.
func (d *Destination) HasSibling(name string) bool {
	if d.MissingParents > 0 {
		return false
	}
	_, err := node{d.node.dir, name}.stat()
	return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.ENAMETOOLONG)
}

// OpenDir opens a destination that is a directory.
func (d *Destination) OpenDir() (*os.File, error) { return d.node.openDir() }

// Close releases the destination.
func (d *Destination) Close() { release(d.node.dir) }
