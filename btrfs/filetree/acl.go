package filetree

import (
	"encoding/binary"
	"fmt"
	"strings"
)

// Tags of linux/posix_acl.h.
const (
	aclOwner      = 0x01
	aclUser       = 0x02
	aclOwnerGroup = 0x04
	aclGroup      = 0x08
	aclMask       = 0x10
	aclOther      = 0x20
)

// acl is a POSIX access control list.
type acl []aclEntry

type aclEntry struct {
	tag         uint16
	permissions uint32 // as in the last digit of a mode
	id          uint32
}

// parseACL decodes the value of an extended attribute. It reports false if that is not an ACL.
func parseACL(value []byte) (acl, bool) {
	const version, headerSize, entrySize = 2, 4, 8
	le := binary.LittleEndian
	if len(value) <= headerSize || len(value)%entrySize != headerSize || le.Uint32(value) != version {
		return nil, false
	}
	var list acl
	for b := value[headerSize:]; len(b) > 0; b = b[entrySize:] {
		e := aclEntry{tag: le.Uint16(b), permissions: uint32(le.Uint16(b[2:])) & 0o7, id: le.Uint32(b[4:])}
		if e.qualifier() == "" {
			return nil, false
		}
		list = append(list, e)
	}
	return list, true
}

// qualifier returns "" for an unknown tag.
func (e aclEntry) qualifier() string {
	switch e.tag {
	case aclOwner:
		return "user:"
	case aclUser:
		return fmt.Sprint("user:", e.id)
	case aclOwnerGroup:
		return "group:"
	case aclGroup:
		return fmt.Sprint("group:", e.id)
	case aclMask:
		return "mask:"
	case aclOther:
		return "other:"
	}
	return ""
}

// String returns the text form of acl(5), with numeric IDs.
func (a acl) String() string {
	permissions := [...]string{"---", "--x", "-w-", "-wx", "r--", "r-x", "rw-", "rwx"}
	entries := make([]string, len(a))
	for i, e := range a {
		entries[i] = e.qualifier() + ":" + permissions[e.permissions]
	}
	return strings.Join(entries, ",")
}

// permissionsWithoutACL returns the mode for a copy of e that may lose its ACL. The group bits of a file with
// an ACL are its mask, which can allow more than the group has.
func (e Entry) permissionsWithoutACL() uint32 {
	mode := e.Permissions()
	for _, x := range e.Xattrs {
		if x.Name != xattrACL {
			continue
		}
		list, _ := parseACL(x.Value)
		for _, entry := range list {
			if entry.tag == aclOwnerGroup {
				mode &^= (0o7 &^ entry.permissions) << 3
			}
		}
	}
	return mode
}
