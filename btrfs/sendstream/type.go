package sendstream

import "fmt"

// Type is the kind of a command, enum btrfs_send_cmd of fs/btrfs/send.h.
type Type uint16

// The command types. CmdFallocate and later require stream version 2.
const (
	CmdSubvol       Type = 1
	CmdSnapshot     Type = 2
	CmdMkfile       Type = 3
	CmdMkdir        Type = 4
	CmdMknod        Type = 5
	CmdMkfifo       Type = 6
	CmdMksock       Type = 7
	CmdSymlink      Type = 8
	CmdRename       Type = 9
	CmdLink         Type = 10
	CmdUnlink       Type = 11
	CmdRmdir        Type = 12
	CmdSetXattr     Type = 13
	CmdRemoveXattr  Type = 14
	CmdWrite        Type = 15
	CmdClone        Type = 16
	CmdTruncate     Type = 17
	CmdChmod        Type = 18
	CmdChown        Type = 19
	CmdUtimes       Type = 20
	CmdEnd          Type = 21
	CmdUpdateExtent Type = 22
	CmdFallocate    Type = 23
	CmdFileattr     Type = 24
	CmdEncodedWrite Type = 25
)

const typeCount = int(CmdEncodedWrite) + 1

var typeNames = [typeCount]string{
	CmdSubvol: "subvol", CmdSnapshot: "snapshot",
	CmdMkfile: "mkfile", CmdMkdir: "mkdir", CmdMknod: "mknod", CmdMkfifo: "mkfifo", CmdMksock: "mksock",
	CmdSymlink: "symlink", CmdRename: "rename", CmdLink: "link", CmdUnlink: "unlink", CmdRmdir: "rmdir",
	CmdSetXattr: "set_xattr", CmdRemoveXattr: "remove_xattr",
	CmdWrite: "write", CmdClone: "clone", CmdTruncate: "truncate",
	CmdChmod: "chmod", CmdChown: "chown", CmdUtimes: "utimes",
	CmdEnd: "end", CmdUpdateExtent: "update_extent",
	CmdFallocate: "fallocate", CmdFileattr: "fileattr", CmdEncodedWrite: "encoded_write",
}

// String returns the name that btrfs-progs uses, such as "encoded_write", or "command
// N" for an unknown type.
func (t Type) String() string {
	if t.known() {
		return typeNames[t]
	}
	return fmt.Sprintf("command %d", uint16(t))
}

func (t Type) known() bool { return t >= CmdSubvol && t <= CmdEncodedWrite }

// layout describes the attributes of one command type.
type layout struct {
	attrs    []Attr // in the order that the kernel writes them
	optional attrSet
	version  uint32               // first version with this command
	check    func(*Command) error // validates the attribute values
}

// layouts follows the TLV_PUT calls in fs/btrfs/send.c. An attribute is required unless
// some kernel is known to omit it.
var layouts = [typeCount]layout{
	CmdSubvol: {attrs: []Attr{AttrPath, AttrUUID, AttrCTransID}, check: checkSubvol},
	CmdSnapshot: {
		attrs: []Attr{AttrPath, AttrUUID, AttrCTransID, AttrCloneUUID, AttrCloneCTransID},
		check: checkSubvol,
	},
	CmdMkfile: {attrs: []Attr{AttrPath, AttrIno}, check: checkEntry},
	CmdMkdir:  {attrs: []Attr{AttrPath, AttrIno}, check: checkEntry},
	CmdMknod:  {attrs: []Attr{AttrPath, AttrIno, AttrRdev, AttrMode}, check: checkNode},
	CmdMkfifo: {
		attrs:    []Attr{AttrPath, AttrIno, AttrRdev, AttrMode},
		optional: setOf(AttrRdev, AttrMode),
		check:    checkNode,
	},
	CmdMksock: {
		attrs:    []Attr{AttrPath, AttrIno, AttrRdev, AttrMode},
		optional: setOf(AttrRdev, AttrMode),
		check:    checkNode,
	},
	CmdSymlink: {attrs: []Attr{AttrPath, AttrIno, AttrPathLink}, check: checkSymlink},
	CmdRename:  {attrs: []Attr{AttrPath, AttrPathTo}, check: checkRename},
	CmdLink:    {attrs: []Attr{AttrPath, AttrPathLink}, check: checkLink},
	CmdUnlink:  {attrs: []Attr{AttrPath}, check: checkEntry},
	CmdRmdir:   {attrs: []Attr{AttrPath}, check: checkEntry},

	CmdSetXattr:    {attrs: []Attr{AttrPath, AttrXattrName, AttrXattrData}, check: checkXattr},
	CmdRemoveXattr: {attrs: []Attr{AttrPath, AttrXattrName}, check: checkXattr},

	CmdWrite: {attrs: []Attr{AttrPath, AttrFileOffset, AttrData}, check: checkData},
	CmdClone: {
		attrs: []Attr{
			AttrFileOffset, AttrCloneLen, AttrPath,
			AttrCloneUUID, AttrCloneCTransID, AttrClonePath, AttrCloneOffset,
		},
		check: checkClone,
	},
	CmdTruncate: {attrs: []Attr{AttrPath, AttrSize}, check: checkTruncate},
	CmdChmod:    {attrs: []Attr{AttrPath, AttrMode}, check: checkChmod},
	CmdChown:    {attrs: []Attr{AttrPath, AttrUID, AttrGID}, check: checkChown},
	CmdUtimes: {
		attrs:    []Attr{AttrPath, AttrATime, AttrMTime, AttrCTime, AttrOTime},
		optional: setOf(AttrOTime),
		check:    checkUtimes,
	},
	CmdEnd:          {check: func(*Command) error { return nil }},
	CmdUpdateExtent: {attrs: []Attr{AttrPath, AttrFileOffset, AttrSize}, check: checkData},

	CmdFallocate: {
		attrs:   []Attr{AttrPath, AttrFallocateMode, AttrFileOffset, AttrSize},
		version: 2, check: checkFallocate,
	},
	CmdFileattr: {attrs: []Attr{AttrPath, AttrFileAttr}, version: 2, check: checkInode},
	CmdEncodedWrite: {
		attrs: []Attr{
			AttrPath, AttrFileOffset, AttrUnencodedFileLen, AttrUnencodedLen, AttrUnencodedOffset,
			AttrCompression, AttrEncryption, AttrData,
		},
		optional: setOf(AttrEncryption),
		version:  2, check: checkEncodedWrite,
	},
}

// allowed returns the attributes that the command may have in the given stream version.
func (l *layout) allowed(version uint32) attrSet {
	set := setOf(l.attrs...)
	if version < 2 {
		set &^= 1 << AttrOTime
	}
	return set
}

// required returns the attributes that the command must have.
func (l *layout) required() attrSet { return setOf(l.attrs...) &^ l.optional }
