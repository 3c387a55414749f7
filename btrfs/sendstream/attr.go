package sendstream

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
)

// Attr is the type of an attribute, BTRFS_SEND_A_* of fs/btrfs/send.h.
type Attr uint16

// The attribute types. AttrFallocateMode and later require stream version 2.
const (
	AttrUUID             Attr = 1
	AttrCTransID         Attr = 2
	AttrIno              Attr = 3
	AttrSize             Attr = 4
	AttrMode             Attr = 5
	AttrUID              Attr = 6
	AttrGID              Attr = 7
	AttrRdev             Attr = 8
	AttrCTime            Attr = 9
	AttrMTime            Attr = 10
	AttrATime            Attr = 11
	AttrOTime            Attr = 12
	AttrXattrName        Attr = 13
	AttrXattrData        Attr = 14
	AttrPath             Attr = 15
	AttrPathTo           Attr = 16
	AttrPathLink         Attr = 17
	AttrFileOffset       Attr = 18
	AttrData             Attr = 19
	AttrCloneUUID        Attr = 20
	AttrCloneCTransID    Attr = 21
	AttrClonePath        Attr = 22
	AttrCloneOffset      Attr = 23
	AttrCloneLen         Attr = 24
	AttrFallocateMode    Attr = 25
	AttrFileAttr         Attr = 26
	AttrUnencodedFileLen Attr = 27
	AttrUnencodedLen     Attr = 28
	AttrUnencodedOffset  Attr = 29
	AttrCompression      Attr = 30
	AttrEncryption       Attr = 31
)

// attrs maps each attribute to its name and its Command field, which is a *[]byte,
// *uint32, *uint64, *Time or *[16]byte. The decoder and encoder share this table so
// that they cannot disagree.
var attrs = [...]struct {
	name  string
	field func(*Command) any
}{
	AttrUUID:             {"uuid", func(c *Command) any { return &c.UUID }},
	AttrCTransID:         {"ctransid", func(c *Command) any { return &c.CTransID }},
	AttrIno:              {"ino", func(c *Command) any { return &c.Ino }},
	AttrSize:             {"size", func(c *Command) any { return &c.Length }},
	AttrMode:             {"mode", func(c *Command) any { return &c.Mode }},
	AttrUID:              {"uid", func(c *Command) any { return &c.UID }},
	AttrGID:              {"gid", func(c *Command) any { return &c.GID }},
	AttrRdev:             {"rdev", func(c *Command) any { return &c.Rdev }},
	AttrCTime:            {"ctime", func(c *Command) any { return &c.CTime }},
	AttrMTime:            {"mtime", func(c *Command) any { return &c.MTime }},
	AttrATime:            {"atime", func(c *Command) any { return &c.ATime }},
	AttrOTime:            {"otime", func(c *Command) any { return &c.OTime }},
	AttrXattrName:        {"xattr_name", func(c *Command) any { return &c.Name }},
	AttrXattrData:        {"xattr_data", func(c *Command) any { return &c.Data }}, // no command also has AttrData
	AttrPath:             {"path", func(c *Command) any { return &c.Path }},
	AttrPathTo:           {"path_to", func(c *Command) any { return &c.To }},
	AttrPathLink:         {"path_link", func(c *Command) any { return &c.Target }},
	AttrFileOffset:       {"file_offset", func(c *Command) any { return &c.FileOffset }},
	AttrData:             {"data", func(c *Command) any { return &c.Data }},
	AttrCloneUUID:        {"clone_uuid", func(c *Command) any { return &c.CloneUUID }},
	AttrCloneCTransID:    {"clone_ctransid", func(c *Command) any { return &c.CloneCTransID }},
	AttrClonePath:        {"clone_path", func(c *Command) any { return &c.ClonePath }},
	AttrCloneOffset:      {"clone_offset", func(c *Command) any { return &c.CloneOffset }},
	AttrCloneLen:         {"clone_len", func(c *Command) any { return &c.CloneLen }},
	AttrFallocateMode:    {"fallocate_mode", func(c *Command) any { return &c.FallocateMode }},
	AttrFileAttr:         {"fileattr", func(c *Command) any { return &c.FileAttr }},
	AttrUnencodedFileLen: {"unencoded_file_len", func(c *Command) any { return &c.UnencodedFileLen }},
	AttrUnencodedLen:     {"unencoded_len", func(c *Command) any { return &c.UnencodedLen }},
	AttrUnencodedOffset:  {"unencoded_offset", func(c *Command) any { return &c.UnencodedOffset }},
	AttrCompression:      {"compression", func(c *Command) any { return &c.Compression }},
	AttrEncryption:       {"encryption", func(c *Command) any { return &c.Encryption }},
}

// String returns the kernel's name in lower case, such as "file_offset", or "attribute
// N" for an unknown attribute.
func (a Attr) String() string {
	if !a.known() {
		return fmt.Sprintf("attribute %d", uint16(a))
	}
	return attrs[a].name
}

func (a Attr) known() bool { return a >= AttrUUID && a <= AttrEncryption }

// setField stores the value of a known attribute and reports whether its length is valid.
func (c *Command) setField(a Attr, value []byte) bool {
	size := len(value)
	switch f := attrs[a].field(c).(type) {
	case *[]byte:
		*f = slices.Clip(value)
	case *uint32:
		if size == 4 {
			*f = binary.LittleEndian.Uint32(value)
		}
		return size == 4
	case *uint64:
		if size == 8 {
			*f = binary.LittleEndian.Uint64(value)
		}
		return size == 8
	case *Time:
		if size == 12 {
			*f = Time{Sec: int64(binary.LittleEndian.Uint64(value)), Nsec: binary.LittleEndian.Uint32(value[8:])}
		}
		return size == 12
	case *[16]byte:
		return copy(f[:], value) == 16 && size == 16
	}
	return true
}

// appendField appends the value of a known attribute.
func (c *Command) appendField(b []byte, a Attr) []byte {
	switch f := attrs[a].field(c).(type) {
	case *[]byte:
		return append(b, *f...)
	case *uint32:
		return binary.LittleEndian.AppendUint32(b, *f)
	case *uint64:
		return binary.LittleEndian.AppendUint64(b, *f)
	case *Time:
		return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(b, uint64(f.Sec)), f.Nsec)
	case *[16]byte:
		return append(b, f[:]...)
	}
	return b
}

// attrSet is a set of known attributes, one bit each.
type attrSet uint32

func setOf(list ...Attr) attrSet {
	var s attrSet
	for _, a := range list {
		s |= 1 << a
	}
	return s
}

func (s attrSet) has(a Attr) bool { return s&(1<<a) != 0 }

// first returns the lowest attribute in the set, which must not be empty.
func (s attrSet) first() Attr { return Attr(bits.TrailingZeros32(uint32(s))) }
