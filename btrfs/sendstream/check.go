package sendstream

import (
	"bytes"
	"math"
)

// Rules for attribute values. Error.Err identifies the offending value.
const (
	ruleRange       = "range beyond the largest file offset"
	ruleMode        = "invalid mode for this command"
	ruleDevice      = "device number exceeds 32 bits"
	ruleOwner       = "owner or group out of range"
	ruleTime        = "nanoseconds out of range"
	ruleXattrName   = "malformed extended attribute name"
	ruleSymlink     = "malformed symlink target"
	ruleFallocate   = "unknown fallocate mode"
	ruleEncoding    = "unknown compression or encryption"
	ruleEncodedSize = "encoded extent out of bounds"
	ruleZeroLength  = "length is zero"
)

// Mode bits, as in include/uapi/linux/stat.h.
const (
	modePerm = 0o7777
	modeType = 0o170000
	modeFifo = 0o010000
	modeChar = 0o020000
	modeBlk  = 0o060000
	modeSock = 0o140000
)

// Bounds of an encoded extent: BTRFS_MAX_COMPRESSED and BTRFS_MAX_UNCOMPRESSED of
// fs/btrfs/compression.h.
const (
	maxEncodedLen   = 128 << 10
	maxUnencodedLen = 128 << 10
)

// BTRFS_ENCODED_IO_COMPRESSION_* of include/uapi/linux/btrfs.h.
const (
	compressionZlib   = 1
	compressionLZO64K = 7
)

func checkSubvol(c *Command) error { return checkName(AttrPath, c.Path) }

// checkEntry validates the path of a command that acts on a directory entry. The
// subvolume root has no entry, so the path must not be empty.
func checkEntry(c *Command) error { return checkPath(AttrPath, c.Path) }

// checkInode validates the path of a command that acts on an inode. An empty path means
// the subvolume root.
func checkInode(c *Command) error {
	if len(c.Path) == 0 {
		return nil
	}
	return checkPath(AttrPath, c.Path)
}

// checkNode validates a command that creates a device, FIFO or socket.
func checkNode(c *Command) error {
	kind, want := c.Mode&modeType, uint64(modeSock)
	switch c.Type { //nolint:exhaustive // the rest is mksock
	case CmdMknod:
		want = modeChar
		if kind == modeBlk {
			want = modeBlk
		}
	case CmdMkfifo:
		want = modeFifo
	}
	modeOmitted := c.Mode == 0 && c.Type != CmdMknod // optional for FIFOs and sockets
	switch {
	case kind != want && !modeOmitted:
		return ruleErrorf(ruleMode, "%#o has the wrong file type", c.Mode)
	case c.Mode&^(modeType|modePerm) != 0:
		return ruleErrorf(ruleMode, "%#o has unknown bits", c.Mode)
	case c.Rdev > math.MaxUint32:
		return ruleError(ruleDevice)
	}
	return checkEntry(c)
}

// checkSymlink validates a symlink command. It truncates the target at the first NUL,
// as the kernel does when it reads a link: btrfs-convert stores a trailing NUL in every
// target, and the send ioctl includes it.
func checkSymlink(c *Command) error {
	c.Target, _, _ = bytes.Cut(c.Target, []byte{0})
	if n := len(c.Target); n == 0 || n > maxPathLen {
		return ruleErrorf(ruleSymlink, "%d bytes", n)
	}
	return checkEntry(c)
}

func checkRename(c *Command) error {
	if err := checkPath(AttrPathTo, c.To); err != nil {
		return err
	}
	return checkEntry(c)
}

func checkLink(c *Command) error {
	if err := checkPath(AttrPathLink, c.Target); err != nil {
		return err
	}
	return checkEntry(c)
}

// checkXattr requires a name of the form "namespace.name" without a NUL, at which the
// kernel would truncate it. The value needs no check, because its 16-bit length cannot
// exceed XATTR_SIZE_MAX.
func checkXattr(c *Command) error {
	dot := bytes.IndexByte(c.Name, '.')
	hasBothParts := dot > 0 && dot < len(c.Name)-1
	if !hasBothParts || len(c.Name) > maxNameLen || bytes.IndexByte(c.Name, 0) >= 0 {
		return ruleErrorf(ruleXattrName, "%.80q", c.Name)
	}
	return checkInode(c)
}

func checkData(c *Command) error {
	n, _ := c.dataLen()
	if err := checkRange(AttrFileOffset, c.FileOffset, n); err != nil {
		return err
	}
	return checkEntry(c)
}

// checkRange checks that offset+length fits in loff_t.
func checkRange(a Attr, offset, length uint64) error {
	if offset > math.MaxInt64 || length > math.MaxInt64-offset {
		return ruleErrorf(ruleRange, "%v %d, length %d", a, offset, length)
	}
	return nil
}

// checkClone validates a clone command. It rejects a zero length, which FICLONERANGE
// interprets as "to the end of the source".
func checkClone(c *Command) error {
	if c.CloneLen == 0 {
		return ruleErrorf(ruleZeroLength, "%v", AttrCloneLen)
	}
	if err := checkRange(AttrCloneOffset, c.CloneOffset, c.CloneLen); err != nil {
		return err
	}
	if err := checkPath(AttrClonePath, c.ClonePath); err != nil {
		return err
	}
	return checkData(c)
}

func checkTruncate(c *Command) error {
	if err := checkRange(AttrSize, 0, c.Length); err != nil {
		return err
	}
	return checkEntry(c)
}

func checkChmod(c *Command) error {
	if c.Mode&^modePerm != 0 {
		return ruleErrorf(ruleMode, "%#o", c.Mode)
	}
	return checkInode(c)
}

// checkChown requires IDs below 2^32-1, the value that chown interprets as "unchanged".
func checkChown(c *Command) error {
	if c.UID >= math.MaxUint32 || c.GID >= math.MaxUint32 {
		return ruleErrorf(ruleOwner, "uid %d, gid %d", c.UID, c.GID)
	}
	return checkInode(c)
}

// checkUtimes validates only atime and mtime. The other times are never applied, and
// old file systems can contain invalid creation times.
func checkUtimes(c *Command) error {
	for _, t := range [...]Time{c.ATime, c.MTime} {
		if t.Nsec >= 1e9 {
			return ruleErrorf(ruleTime, "%d", t.Nsec)
		}
	}
	return checkInode(c)
}

// checkFallocate accepts only the fallocate modes that btrfs supports.
func checkFallocate(c *Command) error {
	switch c.FallocateMode {
	case 0, fallocKeepSize, fallocKeepSize | fallocPunchHole, fallocZeroRange, fallocKeepSize | fallocZeroRange:
	default:
		return ruleErrorf(ruleFallocate, "%#x", c.FallocateMode)
	}
	if c.Length == 0 {
		return ruleErrorf(ruleZeroLength, "%v", AttrSize)
	}
	return checkData(c)
}

func checkEncodedWrite(c *Command) error {
	if c.Compression < compressionZlib || c.Compression > compressionLZO64K || c.Encryption != 0 {
		return ruleErrorf(ruleEncoding, "compression %d, encryption %d", c.Compression, c.Encryption)
	}
	if err := checkEncodedSize(c); err != nil {
		return err
	}
	return checkData(c)
}

// checkEncodedSize applies the checks from btrfs_do_encoded_write in fs/btrfs/inode.c
// that do not depend on the destination file.
func checkEncodedSize(c *Command) error {
	switch {
	case len(c.Data) == 0, len(c.Data) > maxEncodedLen:
		return ruleErrorf(ruleEncodedSize, "%d bytes of data", len(c.Data))
	case c.UnencodedLen == 0, c.UnencodedLen > maxUnencodedLen:
		return ruleErrorf(ruleEncodedSize, "%v %d", AttrUnencodedLen, c.UnencodedLen)
	case c.UnencodedOffset >= c.UnencodedLen, c.UnencodedFileLen > c.UnencodedLen-c.UnencodedOffset:
		return ruleErrorf(ruleEncodedSize, "%d bytes of file at %d of %d", c.UnencodedFileLen, c.UnencodedOffset,
			c.UnencodedLen)
	}
	return nil
}
