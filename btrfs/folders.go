package btrfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// Folder has the owner and the permissions of a plain directory above a share. It is stored as JSON.
type Folder struct {
	Name       string `json:"name"` // the last element of its path
	UID        uint32 `json:"uid"`
	GID        uint32 `json:"gid"`
	Mode       uint32 `json:"mode"`
	ACL        []byte `json:"acl,omitempty"`
	DefaultACL []byte `json:"default_acl,omitempty"`
}

const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"

	unfinishedFolder = DirName + "-folder"
)

// ReadFolders describes the plain directories between a share and the next subvolume above it, innermost first. pool is the
// path of its pool.
func ReadFolders(pool, share string) (folders []Folder, _ error) {
	for name := path.Dir(share); name != "."; name = path.Dir(name) {
		folder, isPlain, err := readFolder(path.Join(pool, name))
		if err != nil || !isPlain {
			return folders, err
		}
		folders = append(folders, folder)
	}
	return folders, nil
}

func readFolder(name string) (_ Folder, isPlain bool, _ error) {
	dir, err := os.OpenFile(name, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) { // the share is outside the pool's path
		return Folder{}, false, nil
	}
	if err != nil {
		return Folder{}, false, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := CheckSubvolume(dir); !errors.Is(err, ErrNotSubvolume) {
		return Folder{}, false, err
	}
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		return Folder{}, false, &fs.PathError{Op: "stat", Path: name, Err: err}
	}
	folder := Folder{Name: folderName(name), UID: st.Uid, GID: st.Gid, Mode: st.Mode & 0o7777}
	if folder.ACL, err = readACL(dir, accessACL); err != nil {
		return Folder{}, false, err
	}
	folder.DefaultACL, err = readACL(dir, defaultACL)
	return folder, err == nil, err
}

func folderName(name string) string { return strings.ToValidUTF8(path.Base(name), "\uFFFD") }

func readACL(dir *os.File, kind string) ([]byte, error) {
	buffer := make([]byte, 64<<10) // the limit of Linux
	n, err := unix.Fgetxattr(int(dir.Fd()), kind, buffer)
	switch {
	case errors.Is(err, unix.ENODATA), errors.Is(err, unix.EOPNOTSUPP):
		return nil, nil
	case err != nil:
		return nil, &fs.PathError{Op: "read the ACL of", Path: dir.Name(), Err: err}
	}
	return slices.Clone(buffer[:n]), nil
}

// MakeFolders creates the missing directories above a share, as an earlier ReadFolders has described them. One without a
// description gets mode 0755. It follows no symbolic link.
func MakeFolders(pool, share string, folders []Folder) error {
	name := path.Dir(share)
	if name == "." {
		return nil
	}
	wanted := Folder{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid()), Mode: 0o755}
	var further []Folder
	if len(folders) > 0 && folders[0].Name == folderName(name) {
		wanted = folders[0]
		further = folders[1:]
	}
	if err := MakeFolders(pool, name, further); err != nil {
		return err
	}
	top, err := os.OpenFile(pool, unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer top.Close() //nolint:errcheck // opened for reading
	parent, err := sys.OpenBeneath(top, path.Dir(name), unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return fmt.Errorf("open the folder above %s: %w", name, err)
	}
	defer parent.Close() //nolint:errcheck // opened for reading
	var st unix.Stat_t
	if err := unix.Fstatat(int(parent.Fd()), path.Base(name), &st, unix.AT_SYMLINK_NOFOLLOW); !errors.Is(err, fs.ErrNotExist) {
		return os.NewSyscallError("stat", err)
	}
	if err := wanted.create(parent, path.Base(name)); err != nil {
		return fmt.Errorf("create folder %s: %w", name, err)
	}
	return nil
}

// create gives the directory its name last, so that a crash leaves none with other permissions.
func (f Folder) create(parent *os.File, name string) error {
	if err := unix.Unlinkat(int(parent.Fd()), unfinishedFolder, unix.AT_REMOVEDIR); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return os.NewSyscallError("rmdir", err)
	}
	if err := unix.Mkdirat(int(parent.Fd()), unfinishedFolder, 0o700); err != nil {
		return os.NewSyscallError("mkdir", err)
	}
	dir, err := OpenBeneath(parent, unfinishedFolder, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := dir.Chown(int(f.UID), int(f.GID)); err != nil {
		return err
	}
	if err := errors.Join(setACL(dir, accessACL, f.ACL), setACL(dir, defaultACL, f.DefaultACL)); err != nil {
		return err
	}
	if err := unix.Fchmod(int(dir.Fd()), f.Mode&0o7777); err != nil {
		return os.NewSyscallError("chmod", err)
	}
	return os.NewSyscallError("rename", unix.Renameat2(int(parent.Fd()), unfinishedFolder, int(parent.Fd()), name, unix.RENAME_NOREPLACE))
}

// setACL also removes an inherited ACL.
func setACL(dir *os.File, kind string, acl []byte) error {
	if len(acl) > 0 {
		return os.NewSyscallError("set ACL", unix.Fsetxattr(int(dir.Fd()), kind, acl, 0))
	}
	err := unix.Fremovexattr(int(dir.Fd()), kind)
	if errors.Is(err, unix.ENODATA) || errors.Is(err, unix.EOPNOTSUPP) {
		return nil
	}
	return os.NewSyscallError("remove ACL", err)
}
