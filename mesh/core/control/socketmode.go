package control

import (
	"encoding/binary"
	"errors"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// openToGroups lets both groups connect to the socket: btrmesh owns it, and
// btrmesh-admin gets an ACL entry. The server authorizes every connection by its
// credentials, so on a file system without ACLs any user may connect.
func openToGroups(path string) error {
	if err := os.Chmod(path, 0o660); err != nil || os.Geteuid() != 0 {
		return err
	}
	if gid, ok := groupID(readGroup); ok {
		if err := os.Chown(path, -1, int(gid)); err != nil {
			return err
		}
	}
	gid, ok := groupID(changeGroup)
	if !ok {
		return nil
	}
	err := allowGroup(path, gid)
	if errors.Is(err, errors.ErrUnsupported) {
		return os.Chmod(path, 0o666)
	}
	return err
}

func groupID(name string) (uint32, bool) {
	group, err := user.LookupGroup(name)
	if err != nil {
		return 0, false
	}
	gid, err := strconv.ParseUint(group.Gid, 10, 32)
	return uint32(gid), err == nil
}

// allowGroup sets an ACL that equals mode 0660 with one additional group. The
// encoding is that of linux/posix_acl_xattr.h.
func allowGroup(path string, gid uint32) error {
	const (
		version   = 2
		readWrite = 6

		tagOwner       = 0x01
		tagOwningGroup = 0x04
		tagGroup       = 0x08
		tagMask        = 0x10
		tagOther       = 0x20
	)
	entries := []struct {
		Tag, Permissions uint16
		ID               uint32
	}{
		{tagOwner, readWrite, 0},
		{tagOwningGroup, readWrite, 0},
		{tagGroup, readWrite, gid},
		{tagMask, readWrite, 0},
		{tagOther, 0, 0},
	}
	acl, err := binary.Append(binary.LittleEndian.AppendUint32(nil, version), binary.LittleEndian, entries)
	if err != nil {
		return err
	}
	return syscall.Setxattr(path, "system.posix_acl_access", acl, 0)
}
