package btrfs

import (
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"os"
	"sync"
	"unsafe"
)

// Trees and item types of btrfs_tree.h.
const (
	treeRoots   = 1
	treeExtents = 2
	treeTop     = 5 // the top-level subvolume
	treeQuota   = 8
	treeUUIDs   = 9

	typeInodeItem   = 1
	typeInodeRef    = 12
	typeInodeExtref = 13
	typeXattr       = 24
	typeOrphanItem  = 48
	typeDirItem     = 84
	typeDirIndex    = 96
	typeExtentData  = 108
	typeRootItem    = 132
	typeRootBackref = 144
	typeRootRef     = 156
	typeQgroupInfo  = 242
	typeUUID        = 251
	typeReceived    = 252

	lastFreeID = math.MaxUint64 - 255 // BTRFS_LAST_FREE_OBJECTID
	orphanID   = math.MaxUint64 - 4   // BTRFS_ORPHAN_OBJECTID
)

// key is the sort key of an item in a tree.
type key struct {
	id     uint64
	kind   uint32 // 0..255
	offset uint64
}

func (k key) less(o key) bool {
	if k.id != o.id {
		return k.id < o.id
	}
	if k.kind != o.kind {
		return k.kind < o.kind
	}
	return k.offset < o.offset
}

// lastKey returns the largest possible key. The smallest is the zero key.
func lastKey() key { return key{math.MaxUint64, math.MaxUint8, math.MaxUint64} }

// next returns the successor of k, or false if k is the largest key.
func (k key) next() (key, bool) {
	switch {
	case k.offset < math.MaxUint64:
		return key{k.id, k.kind, k.offset + 1}, true
	case k.kind < math.MaxUint8:
		return key{k.id, k.kind + 1, 0}, true
	case k.id < math.MaxUint64:
		return key{k.id + 1, 0, 0}, true
	}
	return key{}, false
}

// item is a tree item. Its data is valid only until the next iteration.
type item struct {
	key
	data []byte
}

// searchKey is struct btrfs_ioctl_search_key.
type searchKey struct {
	tree                   uint64
	minID, maxID           uint64
	minOffset, maxOffset   uint64
	minTransID, maxTransID uint64
	minKind, maxKind       uint32
	items                  uint32
	_                      uint32
	_                      [4]uint64
}

// searchArgs is struct btrfs_ioctl_search_args_v2 with a buffer large enough for any item.
type searchArgs struct {
	searchKey
	bufSize uint64
	buf     [searchBuffer]byte
}

const searchBuffer = 64 << 10

var _ = [1]struct{}{}[unsafe.Offsetof(searchArgs{}.buf)-112]

// searchBuffers recycles *searchArgs. Allocating one costs more than a short search.
var searchBuffers sync.Pool

var errShortItem = errors.New("the kernel returned a truncated item")

// search yields the items of a tree from first to last, inclusive. Keys compare as tuples, so the
// range may include items of any kind. The tree may change during iteration. Iteration stops after
// an error, which is ENOENT if the tree does not exist.
func search(fs *os.File, tree uint64, first, last key) iter.Seq2[item, error] {
	return searchSince(fs, tree, 0, first, last)
}

// searchSince is like search but skips leaves older than transaction since.
func searchSince(fs *os.File, tree, since uint64, first, last key) iter.Seq2[item, error] {
	batch := uint32(math.MaxUint32)
	if first == last {
		batch = 1 // otherwise the kernel goes on to compare every later key of the leaf
	}
	return searchInBatches(fs, tree, since, first, last, batch)
}

// searchInBatches is like searchSince, but the kernel copies at most batch items ahead of the caller.
func searchInBatches(fs *os.File, tree, since uint64, first, last key, batch uint32) iter.Seq2[item, error] {
	return func(yield func(item, error) bool) {
		args, ok := searchBuffers.Get().(*searchArgs)
		if !ok {
			args = &searchArgs{}
		}
		defer searchBuffers.Put(args)
		for from, more := first, true; more && !last.less(from); {
			args.setRange(tree, since, from, last)
			args.items, args.bufSize = batch, searchBuffer
			if err := ioctl(fs, iocTreeSearchV2, unsafe.Pointer(args)); err != nil {
				yield(item{}, failIoctl("search tree", fs.Name(), err))
				return
			}
			if args.items == 0 {
				return
			}
			end, ok := eachItem(args.buf[:], args.items, yield)
			if !ok {
				return
			}
			from, more = end.next()
		}
	}
}

func (a *searchArgs) setRange(tree, since uint64, first, last key) {
	a.tree = tree
	a.minID, a.minKind, a.minOffset = first.id, first.kind, first.offset
	a.maxID, a.maxKind, a.maxOffset = last.id, last.kind, last.offset
	a.minTransID, a.maxTransID = since, math.MaxUint64
}

// eachItem yields count items from buf and returns the last key. It returns false after an error or
// if yield returns false.
func eachItem(buf []byte, count uint32, yield func(item, error) bool) (key, bool) {
	// struct btrfs_ioctl_search_header: transid, id, offset, kind, length.
	const header = 32
	var it item
	for range count {
		if len(buf) < header {
			yield(item{}, errShortItem)
			return key{}, false
		}
		it.key = key{
			id:     binary.NativeEndian.Uint64(buf[8:]),
			offset: binary.NativeEndian.Uint64(buf[16:]),
			kind:   binary.NativeEndian.Uint32(buf[24:]),
		}
		size := binary.NativeEndian.Uint32(buf[28:])
		buf = buf[header:]
		if uint64(size) > uint64(len(buf)) {
			yield(item{}, errShortItem)
			return key{}, false
		}
		it.data, buf = buf[:size:size], buf[size:]
		if !yield(it, nil) {
			return key{}, false
		}
	}
	return it.key, true
}
