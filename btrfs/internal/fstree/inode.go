package fstree

import (
	"encoding/binary"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// FileInode is an inode that has a name. The zero value stands for one that does not exist.
type FileInode struct {
	InodeItem
	Number    uint64
	Allocated uint64   // bytes in extents
	Born      [12]byte // otime as stored
}

// FileInodeOf decodes an inode item. It returns zero for other items.
func FileInodeOf(it Item) FileInode {
	const nbytes, otime = 24, 148 // offsets in struct btrfs_inode_item
	i, ok := InodeItemOf(it)
	if !ok || i.Links == 0 {
		return FileInode{}
	}
	return FileInode{i, it.ID, binary.LittleEndian.Uint64(it.Data[nbytes:]), [12]byte(it.Data[otime:])}
}

func (i FileInode) IsRegular() bool { return i.Mode&unix.S_IFMT == unix.S_IFREG }

func (i FileInode) IsDir() bool { return i.Mode&unix.S_IFMT == unix.S_IFDIR }

// IsSame reports whether i and other are versions of one inode. Numbers alone can be reused.
func (i FileInode) IsSame(other FileInode) bool {
	return i.Number == other.Number && i.Created == other.Created && i.Born == other.Born
}

// InodeItem holds selected fields of struct btrfs_inode_item.
type InodeItem struct {
	Created, Changed uint64 // transaction IDs
	Size             uint64 // bytes
	Flags            Flags
	Links, Mode      uint32
	Ctime, Mtime     time.Time
}

const InodeItemSize = 160

// InodeItemOf decodes an inode item. It returns false for a truncated item or another type.
func InodeItemOf(it Item) (InodeItem, bool) {
	if it.Kind != TypeInodeItem || len(it.Data) < InodeItemSize {
		return InodeItem{}, false
	}
	b, le := it.Data, binary.LittleEndian
	at := func(i int) time.Time { return sys.Timespec{Sec: le.Uint64(b[i:]), Nsec: le.Uint32(b[i+8:])}.Time() }
	return InodeItem{
		Created: le.Uint64(b), Changed: le.Uint64(b[8:]), Size: le.Uint64(b[16:]),
		Links: le.Uint32(b[40:]), Mode: le.Uint32(b[52:]), Ctime: at(124), Mtime: at(136), Flags: Flags(le.Uint64(b[64:])),
	}, true
}

// IsFile reports whether i exists and is neither a directory nor a stub.
func (i FullInode) IsFile() bool { return i.Mode != 0 && !i.IsDir() }

// FullInode is an inode with all attributes that a revert restores, except the extended ones.
type FullInode struct {
	FileInode
	UID, GID uint32
	Device   uint64           // in the format of mknod(2)
	Times    [2]unix.Timespec // of access and modification
}

func (i FullInode) Exists() bool { return i.Number != 0 }

func (i FullInode) Format() uint32 { return i.Mode & unix.S_IFMT }

func (i FullInode) Handle() Handle { return Handle{i.Number, i.Created} }

// FullInodeOf decodes an inode item. It returns zero for other items.
func FullInodeOf(it Item) FullInode {
	const uid, gid, rdev, atime, mtime = 44, 48, 56, 112, 136 // offsets in struct btrfs_inode_item
	const minorBits = 20                                      // of the kernel's dev_t
	file := FileInodeOf(it)
	if file.Number == 0 {
		return FullInode{}
	}
	b, le := it.Data, binary.LittleEndian
	at := func(i int) unix.Timespec {
		return unix.Timespec{Sec: int64(le.Uint64(b[i:])), Nsec: int64(le.Uint32(b[i+8:]))}
	}
	device := le.Uint32(b[rdev:])
	return FullInode{
		FileInode: file, UID: le.Uint32(b[uid:]), GID: le.Uint32(b[gid:]),
		Device: unix.Mkdev(device>>minorBits, device&(1<<minorBits-1)),
		Times:  [2]unix.Timespec{at(atime), at(mtime)},
	}
}

// StubInode is BTRFS_EMPTY_SUBVOL_DIR_OBJECTID.
const StubInode = 2

// RootInode is the inode number of every subvolume's top directory
// (BTRFS_FIRST_FREE_OBJECTID).
const RootInode = 256
