package filetree

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"
)

const (
	xattrACL        = "system.posix_acl_access"
	xattrDefaultACL = "system.posix_acl_default"
)

// node is a name in an open directory. The name "." denotes the directory itself.
type node struct {
	dir  *os.File
	name string
}

func fd(f *os.File) int { return int(f.Fd()) }

// release closes a file that has no unsaved data.
func release(f *os.File) { _ = f.Close() }

func procPath(f *os.File) string { return "/proc/self/fd/" + strconv.Itoa(fd(f)) }

// openBeneath opens a path below dir. It fails with ELOOP or ENOTDIR at a symbolic link.
func openBeneath(dir *os.File, path string, flags int) (*os.File, error) {
	how := unix.OpenHow{Flags: uint64(flags | unix.O_CLOEXEC), Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS}
	if flags&(unix.O_WRONLY|unix.O_CREAT) != 0 { // O_WRONLY alone is used only with O_TMPFILE
		how.Mode = 0o600
	}
	for {
		opened, err := unix.Openat2(fd(dir), path, &how)
		if err == nil {
			return os.NewFile(uintptr(opened), path), nil
		}
		if !errors.Is(err, unix.EINTR) {
			return nil, &fs.PathError{Op: "open", Path: path, Err: err}
		}
	}
}

func (n node) openDir() (*os.File, error) { return openBeneath(n.dir, n.name, unix.O_DIRECTORY) }

// path names n for the system calls that take no directory descriptor.
func (n node) path() string { return procPath(n.dir) + "/" + n.name }

func (n node) stat() (st unix.Stat_t, err error) {
	err = unix.Fstatat(fd(n.dir), n.name, &st, unix.AT_SYMLINK_NOFOLLOW)
	return st, err
}

func isDir(st unix.Stat_t) bool { return st.Mode&unix.S_IFMT == unix.S_IFDIR }

// describe returns the entry for n, whose path in the tree is given.
func (n node) describe(path string) (Entry, error) {
	st, err := n.stat()
	if err != nil {
		return Entry{}, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	e := Entry{
		Mode: st.Mode, UID: st.Uid, GID: st.Gid, Modified: Time(st.Mtim), Device: uint32(st.Rdev),
		Path: path, Accessed: Time(st.Atim), Stamp: Stamp{st.Ino, Time(st.Ctim)}, Linked: st.Nlink > 1 && !isDir(st),
	}
	switch {
	case e.IsRegular():
		e.Size = st.Size
	case e.IsSymlink():
		e.Target, err = os.Readlink(n.path())
	}
	if err == nil {
		e.Xattrs, err = n.xattrs()
	}
	if err != nil {
		return Entry{}, &fs.PathError{Op: "read attributes of", Path: path, Err: err}
	}
	e.takeSavedFlags()
	e.XattrSum = SumXattrs(e.Xattrs)
	return e, nil
}

// xattrs returns the extended attributes, sorted by name.
func (n node) xattrs() ([]Xattr, error) {
	list, err := readSized(func(b []byte) (int, error) { return unix.Llistxattr(n.path(), b) })
	if errors.Is(err, unix.EOPNOTSUPP) {
		return nil, nil
	}
	if err != nil || len(list) == 0 {
		return nil, err
	}
	var all []Xattr
	for _, name := range slices.Sorted(strings.SplitSeq(string(list[:len(list)-1]), "\x00")) {
		value, err := readSized(func(b []byte) (int, error) { return unix.Lgetxattr(n.path(), name, b) })
		if err != nil {
			return nil, err
		}
		all = append(all, Xattr{name, value})
	}
	return all, nil
}

// readSized calls read once for the size of a value and once for the value.
func readSized(read func([]byte) (int, error)) ([]byte, error) {
	size, err := read(nil)
	if err != nil || size == 0 {
		return nil, err
	}
	value := make([]byte, size)
	size, err = read(value)
	return value[:max(size, 0)], err
}

// SumXattrs hashes the attributes, except for those that the holder's system may set by itself.
func SumXattrs(all []Xattr) (sum uint64) {
	for _, x := range all {
		if !isProperty(x) && x.Name != "security.selinux" {
			sum += xxhash.Sum64String(x.Name + "\x00" + string(x.Value))
		}
	}
	return sum
}

// isProperty reports whether x is a storage setting of btrfs, such as compression.
func isProperty(x Xattr) bool { return strings.HasPrefix(x.Name, "btrfs.") }
