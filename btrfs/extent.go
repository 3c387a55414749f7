package btrfs

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Encoded describes the data passed to [EncodedWrite]; see struct btrfs_ioctl_encoded_io_args.
// Lengths and offsets are in bytes.
type Encoded struct {
	Offset          int64  // start of the file range
	Len             uint64 // length of the file range
	UnencodedLen    uint64 // length of the whole decoded extent, at most 128 KiB
	UnencodedOffset uint64 // start of the file range within the decoded extent
	Compression     uint32 // BTRFS_ENCODED_IO_COMPRESSION_*: 1 zlib, 2 zstd, 3..7 lzo by sector size
	Encryption      uint32 // must be 0
}

// encodedArgs is struct btrfs_ioctl_encoded_io_args.
type encodedArgs struct {
	iov             unsafe.Pointer
	iovCount        uint64
	offset          int64
	flags           uint64
	length          uint64
	unencodedLen    uint64
	unencodedOffset uint64
	compression     uint32
	encryption      uint32
	_               [64]byte
}

var _ = [1]struct{}{}[unsafe.Sizeof(encodedArgs{})-128]

// EncodedWrite writes a compressed extent to fd without decompressing it. It writes all of data or
// nothing. It returns EINVAL if the range cannot be stored compressed, for example if it has an
// unaligned end before the end of the file or the file has no checksums. It returns ENOTTY before
// Linux 5.18.
func EncodedWrite(fd int, data []byte, e Encoded) error {
	if len(data) == 0 {
		return fmt.Errorf("write encoded at byte %d: %w", e.Offset, unix.EINVAL)
	}
	iov := unix.Iovec{Base: &data[0]}
	iov.SetLen(len(data))
	args := encodedArgs{
		iov: unsafe.Pointer(&iov), iovCount: 1, offset: e.Offset, length: e.Len,
		unencodedLen: e.UnencodedLen, unencodedOffset: e.UnencodedOffset,
		compression: e.Compression, encryption: e.Encryption,
	}
	// The system call keeps args and the memory they reference alive and in place.
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), iocEncodedWrite, uintptr(unsafe.Pointer(&args)))
		switch errno {
		case 0:
			return nil
		case unix.EINTR:
		default:
			return fmt.Errorf("write encoded at byte %d: %w", e.Offset, errno)
		}
	}
}

// CloneRange reflinks length bytes from src into dst, which must be open for writing. A zero length
// means up to the end of src. Offsets and length must be multiples of the block size, except that a
// range may end at the end of src. CloneRange needs no privilege.
func CloneRange(dst *os.File, dstOffset int64, src *os.File, srcOffset, length int64) error {
	err := unix.IoctlFileCloneRange(int(dst.Fd()), &unix.FileCloneRange{
		Src_fd: int64(src.Fd()), Src_offset: uint64(srcOffset), Src_length: uint64(length),
		Dest_offset: uint64(dstOffset),
	})
	runtime.KeepAlive(src)
	runtime.KeepAlive(dst)
	return fail("clone range", dst.Name(), err)
}

// fileExtent holds selected fields of struct btrfs_file_extent_item. Offsets and lengths are in
// bytes.
type fileExtent struct {
	kind          uint8 // BTRFS_FILE_EXTENT_*
	compressed    bool
	generation    uint64 // transaction that wrote it
	offset        uint64 // in the file
	length        uint64 // in the file
	stored        uint64 // length on the disk or in the leaf
	disk          uint64 // address on disk; 0 for a hole
	decodedOffset uint64 // start of the referenced range within the decompressed extent
}

const (
	extentInline   = 0 // BTRFS_FILE_EXTENT_INLINE
	extentRegular  = 1 // BTRFS_FILE_EXTENT_REG
	extentPrealloc = 2 // BTRFS_FILE_EXTENT_PREALLOC
)

// fileExtentOf decodes a file extent item. It returns false for a truncated item or another type.
func fileExtentOf(it item) (fileExtent, bool) {
	const header, size = 21, 53
	b := it.data
	if it.kind != typeExtentData || len(b) < header {
		return fileExtent{}, false
	}
	u64 := func(at int) uint64 { return binary.LittleEndian.Uint64(b[at:]) }
	e := fileExtent{kind: b[20], compressed: b[16] != 0, generation: u64(0), offset: it.offset}
	if e.kind == extentInline {
		e.length, e.stored = u64(8), uint64(len(b)-header)
		return e, true
	}
	if len(b) < size {
		return fileExtent{}, false
	}
	e.disk, e.stored, e.decodedOffset, e.length = u64(21), u64(29), u64(37), u64(45)
	return e, true
}

// Extent is a byte range of a file that contains data.
type Extent struct {
	Inode       uint64
	Offset, Len int64
}

// Written yields the extents written in transaction since or later, for inodes first through last
// of the subvolume that contains dir. They are ordered by inode and offset. Holes, preallocated
// space and clones of older extents are omitted. An extent appears only after its data has reached
// the disk. Iteration stops after an error.
//
// Written reads only the changed tree leaves of those inodes. It needs CAP_SYS_ADMIN.
func Written(dir *os.File, since, first, last uint64) iter.Seq2[Extent, error] {
	const own = 0 // the tree of dir
	return func(yield func(Extent, error) bool) {
		end := key{id: last, kind: math.MaxUint8, offset: math.MaxUint64}
		for it, err := range searchSince(dir, own, since, key{id: first}, end) {
			if err != nil {
				yield(Extent{}, err)
				return
			}
			if e, ok := writtenSince(it, since); ok && !yield(e, nil) {
				return
			}
		}
	}
}

// writtenSince decodes an extent item and reports whether it has data from transaction since or
// later.
func writtenSince(it item, since uint64) (Extent, bool) {
	e, ok := fileExtentOf(it)
	hasData := e.kind == extentInline || e.kind == extentRegular && e.disk != 0
	return Extent{it.id, int64(e.offset), int64(e.length)}, ok && hasData && e.generation >= since
}
