package fstree

import (
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// Flags is a set of BTRFS_INODE_* flags.
type Flags uint64

// reportedFlags lists the flags that users set and miss, with their names in chattr(1).
var reportedFlags = []struct {
	flag Flags
	name string
}{
	{1 << 1, "+C (no copy-on-write)"},
	{1 << 5, "+S"},
	{1 << 6, "+i (immutable)"},
	{1 << 7, "+a (append only)"},
	{1 << 8, "+d"},
	{1 << 9, "+A"},
	{1 << 10, "+D"},
	{1 << 32, "fs-verity"},
}

// Warning says that the flags were not preserved. It returns "" if there are none.
func (f Flags) Warning() string {
	var names []string
	for _, known := range reportedFlags {
		if f&known.flag != 0 {
			names = append(names, known.name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "files in the original share have used inode flags that are not preserved: " + strings.Join(names, ", ")
}

// Inode flags as btrfs stores them.
const (
	FlagNoChecksums Flags = 1 << 0
	FlagNoCOW       Flags = 1 << 1
	FlagNoCompress  Flags = 1 << 3
	FlagPrealloc    Flags = 1 << 4
	FlagSync        Flags = 1 << 5
	FlagImmutable   Flags = 1 << 6
	FlagAppend      Flags = 1 << 7
	FlagNoDump      Flags = 1 << 8
	FlagNoAtime     Flags = 1 << 9
	FlagDirSync     Flags = 1 << 10
	FlagCompress    Flags = 1 << 11
	FlagVerity      Flags = 1 << 32

	LockFlags     = FlagImmutable | FlagAppend
	DataFlags     = FlagNoCOW | FlagDirSync                         // see setDataFlags
	AccessFlags   = LockFlags | FlagSync | FlagNoDump | FlagNoAtime // see SetAccessFlags
	RestoredFlags = DataFlags | AccessFlags
)

// SetAccessFlags sets the AccessFlags of a file or directory. It uses FS_IOC_FSSETXATTR, because
// FS_IOC_SETFLAGS overwrites the compression property.
func (t Tree) SetAccessFlags(h Handle, flags Flags) error {
	const iocFSSetXattr = sys.IocWrite | 28<<16 | 'X'<<8 | 32
	var fsxattr struct {
		xflags uint32
		_      [24]byte
	}
	xflags := map[Flags]uint32{FlagImmutable: 0x8, FlagAppend: 0x10, FlagSync: 0x20, FlagNoAtime: 0x40, FlagNoDump: 0x80}
	for flag, xflag := range xflags {
		if flags&flag != 0 {
			fsxattr.xflags |= xflag
		}
	}
	file, err := t.OpenHandle(h, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	return sys.Ioctl(file, iocFSSetXattr, unsafe.Pointer(&fsxattr))
}
