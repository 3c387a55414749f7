package btrfs

import (
	"fmt"
	"iter"
	"math"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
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
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), sys.IocEncodedWrite, uintptr(unsafe.Pointer(&args)))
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
	return sys.Fail("clone range", dst.Name(), err)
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
		end := fstree.Key{ID: last, Kind: math.MaxUint8, Offset: math.MaxUint64}
		for it, err := range fstree.SearchSince(dir, own, since, fstree.Key{ID: first}, end) {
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
func writtenSince(it fstree.Item, since uint64) (Extent, bool) {
	e, ok := fstree.FileExtentOf(it)
	hasData := e.Kind == fstree.ExtentInline || e.Kind == fstree.ExtentRegular && e.Disk != 0
	return Extent{it.ID, int64(e.Offset), int64(e.Length)}, ok && hasData && e.Generation >= since
}
