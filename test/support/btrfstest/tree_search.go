package btrfstest

import (
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// fileExtent is a decoded file extent item, regular or inline. Offsets and lengths are in bytes.
type fileExtent struct {
	inode   uint64
	inline  bool   // if set, the fields below are unknown
	logical uint64 // offset in the file
	length  uint64
	disk    uint64 // disk address of the extent
	offset  uint64 // offset in the uncompressed extent
}

// searchArgs is struct btrfs_ioctl_search_args_v2 of linux/btrfs.h with a buffer
// that holds the largest item there can be.
type searchArgs struct {
	tree                   uint64 // 0 selects the subvolume of the file descriptor
	minID, maxID           uint64
	minOffset, maxOffset   uint64
	minTransID, maxTransID uint64
	minKind, maxKind       uint32
	items                  uint32
	_                      uint32
	_                      [4]uint64
	size                   uint64
	buf                    [64 << 10]byte
}

const iocTreeSearchV2 = 0xc0709411 // _IOWR(0x94, 17, struct btrfs_ioctl_search_args_v2)

// Compile-time check that the size matches the kernel's.
var _ = [1]struct{}{}[unsafe.Offsetof(searchArgs{}.buf)-112]

// fileExtents yields the regular and inline extents of root's subvolume, sorted by inode and file
// offset. Symlinks have an inline extent too.
func fileExtents(root *os.File) iter.Seq2[fileExtent, error] {
	return func(yield func(fileExtent, error) bool) {
		args := &searchArgs{
			maxID: math.MaxUint64, maxOffset: math.MaxUint64, maxTransID: math.MaxUint64,
			maxKind: math.MaxUint8,
		}
		for {
			args.items, args.size = math.MaxUint32, uint64(len(args.buf))
			_, _, errno := unix.Syscall(unix.SYS_IOCTL, root.Fd(), iocTreeSearchV2, uintptr(unsafe.Pointer(args)))
			runtime.KeepAlive(root)
			if errno != 0 {
				yield(fileExtent{}, pathError("search tree", root.Name(), errno))
				return
			}
			if args.items == 0 || !args.each(yield) {
				return
			}
		}
	}
}

// each yields the extents of one search result and advances the search key past them. It reports
// whether the search should continue.
func (a *searchArgs) each(yield func(fileExtent, error) bool) bool {
	// struct btrfs_ioctl_search_header: transaction, id, offset, kind, length.
	const header, typeExtentData = 32, 108
	buf := a.buf[:]
	for range a.items {
		id, offset := binary.NativeEndian.Uint64(buf[8:]), binary.NativeEndian.Uint64(buf[16:])
		kind, size := binary.NativeEndian.Uint32(buf[24:]), binary.NativeEndian.Uint32(buf[28:])
		item := buf[header : header+size]
		buf = buf[header+size:]
		a.minID, a.minKind, a.minOffset = id, kind, offset+1
		if kind != typeExtentData {
			continue
		}
		e, has, err := decodeExtent(id, offset, item)
		if (has || err != nil) && !yield(e, err) || err != nil {
			return false
		}
	}
	return a.minOffset != 0
}

// decodeExtent decodes struct btrfs_file_extent_item from linux/btrfs_tree.h. has is false for
// holes and preallocated extents, which contain no data.
func decodeExtent(inode, logical uint64, item []byte) (e fileExtent, has bool, err error) {
	const typeAt, typeInline, typeRegular, size = 20, 0, 1, 53
	if len(item) <= typeAt {
		return fileExtent{}, false, errors.New("the kernel returned a truncated item")
	}
	if item[typeAt] == typeInline {
		return fileExtent{inode: inode, inline: true}, true, nil
	}
	if item[typeAt] != typeRegular || len(item) < size {
		return fileExtent{}, false, nil
	}
	e = fileExtent{
		inode: inode, logical: logical,
		disk:   binary.LittleEndian.Uint64(item[21:]),
		offset: binary.LittleEndian.Uint64(item[37:]),
		length: binary.LittleEndian.Uint64(item[45:]),
	}
	return e, e.disk != 0, nil
}
