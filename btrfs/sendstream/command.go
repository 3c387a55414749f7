package sendstream

// Time is a point in time as btrfs stores it: seconds since 1970 UTC, which may
// be negative, and nanoseconds below 1e9.
type Time struct {
	Sec  int64
	Nsec uint32
}

// Command is one decoded command. Fields that its type does not use are zero. The
// slices point into the Reader's buffer: they are valid until the next call to Next and
// must not be modified.
type Command struct {
	Type   Type
	Offset int64  // byte offset of the command's header in the stream
	Size   int    // size of the header and payload in bytes
	CRC    uint32 // checksum from the header

	Path   []byte // the path to act on; subvol, snapshot: the subvolume's name
	To     []byte // rename: the new path
	Target []byte // symlink: the link target; link: the existing path
	Name   []byte // name of an extended attribute
	Data   []byte // write, set_xattr: the content; encoded_write: the compressed content

	UUID     [16]byte // subvol, snapshot: the sent subvolume
	CTransID uint64   // subvol, snapshot: the sent subvolume's transaction ID

	CloneUUID     [16]byte // clone: the source's subvolume; snapshot: the parent
	CloneCTransID uint64   // clone, snapshot: transaction ID of the subvolume CloneUUID
	ClonePath     []byte
	CloneOffset   uint64
	CloneLen      uint64

	Ino        uint64 // inode number at the source
	FileOffset uint64 // bytes
	Length     uint64 // truncate: new size; update_extent, fallocate: length in bytes
	Mode       uint64 // chmod: permission bits; mknod, mkfifo, mksock: with the file type
	UID, GID   uint64
	Rdev       uint64 // encoded as new_encode_dev of include/linux/kdev_t.h

	ATime, MTime, CTime, OTime Time // OTime is zero in version 1

	FallocateMode uint32 // FALLOC_FL_* of linux/falloc.h; the kernel sends 3 for a punched hole
	FileAttr      uint64 // BTRFS_INODE_* of linux/btrfs_tree.h: the flags of the inode as on disk

	UnencodedFileLen uint64 // encoded_write: number of file bytes that the command writes
	UnencodedLen     uint64 // length of the data when decompressed
	UnencodedOffset  uint64 // where in the decompressed data the file's bytes begin
	Compression      uint32 // BTRFS_ENCODED_IO_COMPRESSION_*: 1 zlib, 2 zstd, 3..7 lzo with sectors of 4..64 KiB
	Encryption       uint32 // always 0
}

// DataRange returns the range [offset, end) of the file at Path that c covers. For a
// command from a Reader, 0 <= offset <= end. ok is false for a metadata command.
//
// Metadata commands are identical every time a snapshot is sent. Data commands may
// differ, because balance and defragmentation change extent boundaries.
func (c *Command) DataRange() (offset, end int64, ok bool) {
	n, ok := c.dataLen()
	return int64(c.FileOffset), int64(c.FileOffset + n), ok
}

// dataLen returns the number of file bytes that c covers, or false for a metadata command.
func (c *Command) dataLen() (uint64, bool) {
	switch c.Type { //nolint:exhaustive // other commands are metadata
	case CmdWrite:
		return uint64(len(c.Data)), true
	case CmdEncodedWrite:
		return c.UnencodedFileLen, true
	case CmdClone:
		return c.CloneLen, true
	case CmdUpdateExtent, CmdFallocate:
		return c.Length, true
	}
	return 0, false
}

// FALLOC_FL_* flags from linux/falloc.h.
const (
	fallocKeepSize  = 0x01
	fallocPunchHole = 0x02
	fallocZeroRange = 0x10
)

// space estimates the disk space that c consumes, in bytes. A command that adds data,
// an inode, a link or an extended attribute costs its encoded size, and a preallocation
// costs its length. Removals, renames and other changes are free.
func (c *Command) space() uint64 {
	switch c.Type { //nolint:exhaustive // other commands use no space
	case CmdMkfile, CmdMkdir, CmdMknod, CmdMkfifo, CmdMksock, CmdSymlink, CmdLink, CmdSetXattr,
		CmdWrite, CmdClone, CmdUpdateExtent, CmdEncodedWrite:
		return uint64(c.Size)
	case CmdFallocate:
		if c.FallocateMode&fallocPunchHole != 0 {
			return 0
		}
		return c.Length
	}
	return 0
}
