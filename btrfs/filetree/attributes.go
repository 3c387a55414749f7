package filetree

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// timeTolerance is the resolution of FAT, in seconds.
const timeTolerance = 2

// apply gives n the attributes of e, and returns those that the file system does not store. Unless f is
// ownerless, no other user may be able to replace n meanwhile.
func (n node) apply(e Entry, f fidelity) (Losses, error) {
	// The owner comes first, because changing it clears capabilities and the set-uid bit.
	hasOwner, err := n.setOwner(e, f)
	if err != nil {
		return Losses{}, fmt.Errorf("set owner: %w", err)
	}
	mayHavePrivileges := hasOwner && f != ownerless
	lostXattrs, err := n.setXattrs(e.Xattrs, f, mayHavePrivileges)
	if err != nil {
		return Losses{}, err
	}
	times := []unix.Timespec{unix.Timespec(e.Accessed), unix.Timespec(e.Modified)}
	if err := unix.UtimesNanoAt(fd(n.dir), n.name, times, unix.AT_SYMLINK_NOFOLLOW); err != nil && !f.tolerates(err) {
		return Losses{}, fmt.Errorf("set times: %w", err)
	}
	mode := e.Permissions()
	if slices.Contains(lostXattrs, xattrACL) {
		mode = e.permissionsWithoutACL()
	}
	if !mayHavePrivileges {
		mode &^= unix.S_ISUID | unix.S_ISGID
	}
	if e.IsDir() && os.Geteuid() != 0 { // only root can move, fill or remove a read-only directory
		mode |= unix.S_IRWXU
	}
	if !e.IsSymlink() {
		if err := n.setMode(mode, f); err != nil && !f.tolerates(err) {
			return Losses{}, fmt.Errorf("set mode: %w", err)
		}
	}
	lost := Losses{Xattrs: int64(len(lostXattrs))}
	if f == exact {
		return lost, nil
	}

	// Some file systems ignore a change without an error.
	st, err := n.stat()
	if err != nil {
		return Losses{}, fmt.Errorf("check attributes: %w", err)
	}
	if !hasOwner {
		lost.Owners++
	}
	if st.Mode&permissionBits != e.Permissions() && !e.IsSymlink() {
		lost.Modes++
	}
	if st.Mtim.Sec < e.Modified.Sec-timeTolerance || st.Mtim.Sec > e.Modified.Sec+timeTolerance {
		lost.Times++
	}
	return lost, nil
}

// setOwner reports whether n has the owner of e afterwards.
func (n node) setOwner(e Entry, f fidelity) (bool, error) {
	err := unix.Fchownat(fd(n.dir), n.name, int(e.UID), int(e.GID), unix.AT_SYMLINK_NOFOLLOW)
	if f == exact || (err != nil && !f.tolerates(err)) {
		return err == nil, err
	}
	st, err := n.stat()
	return st.Uid == e.UID && st.Gid == e.GID, err
}

// setXattrs replaces the inherited ACLs of n with some attributes, and returns the names of those that it left out.
func (n node) setXattrs(all []Xattr, f fidelity, mayHavePrivileges bool) (lost []string, err error) {
	for _, name := range []string{xattrACL, xattrDefaultACL} {
		err := unix.Lremovexattr(n.path(), name)
		if err != nil && !isOneOf(err, unix.ENODATA, unix.EOPNOTSUPP) && !f.tolerates(err) {
			return nil, fmt.Errorf("remove inherited ACL: %w", err)
		}
	}
	for _, x := range all {
		if !mayHavePrivileges && !strings.HasPrefix(x.Name, "user.") {
			lost = append(lost, x.Name)
			continue
		}
		switch err := unix.Lsetxattr(n.path(), x.Name, x.Value, 0); {
		case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.EINVAL) && isProperty(x), f.tolerates(err):
			lost = append(lost, x.Name)
		case err != nil:
			return nil, fmt.Errorf("set attribute %q: %w", x.Name, err)
		}
	}
	return lost, nil
}

func (n node) setMode(mode uint32, f fidelity) error {
	if f != ownerless {
		return unix.Fchmodat(fd(n.dir), n.name, mode, 0)
	}
	file, err := openBeneath(n.dir, n.name, unix.O_PATH) // chmod would follow a link that has taken its place
	if err != nil {
		return err
	}
	defer release(file)
	return unix.Chmod(procPath(file), mode)
}
