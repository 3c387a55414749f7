// Package fstree reads the trees of a btrfs file system with the kernel's search, decodes their items, and opens and leases
// inodes by handle. It needs CAP_SYS_ADMIN.
package fstree

import (
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"os"
	"sync"
	"unsafe"

	"btrmesh/btrfs/internal/sys"
)

// Trees and item types of btrfs_tree.h.
const (
	TreeRoots   = 1
	TreeExtents = 2
	TreeTop     = 5 // the top-level subvolume
	TreeQuota   = 8
	TreeUUIDs   = 9

	TypeInodeItem   = 1
	TypeInodeRef    = 12
	TypeInodeExtref = 13
	TypeXattr       = 24
	TypeOrphanItem  = 48
	TypeDirItem     = 84
	TypeDirIndex    = 96
	TypeExtentData  = 108
	TypeRootItem    = 132
	TypeRootBackref = 144
	TypeRootRef     = 156
	TypeQgroupInfo  = 242
	TypeUUID        = 251
	TypeReceived    = 252

	LastFreeID = math.MaxUint64 - 255 // BTRFS_LAST_FREE_OBJECTID
	OrphanID   = math.MaxUint64 - 4   // BTRFS_ORPHAN_OBJECTID
)

// Key is the sort key of an item in a tree.
type Key struct {
	ID     uint64
	Kind   uint32 // 0..255
	Offset uint64
}

func (k Key) less(o Key) bool {
	if k.ID != o.ID {
		return k.ID < o.ID
	}
	if k.Kind != o.Kind {
		return k.Kind < o.Kind
	}
	return k.Offset < o.Offset
}

// LastKey returns the largest possible key. The smallest is the zero key.
func LastKey() Key { return Key{math.MaxUint64, math.MaxUint8, math.MaxUint64} }

// next returns the successor of k, or false if k is the largest key.
func (k Key) next() (Key, bool) {
	switch {
	case k.Offset < math.MaxUint64:
		return Key{k.ID, k.Kind, k.Offset + 1}, true
	case k.Kind < math.MaxUint8:
		return Key{k.ID, k.Kind + 1, 0}, true
	case k.ID < math.MaxUint64:
		return Key{k.ID + 1, 0, 0}, true
	}
	return Key{}, false
}

// Item is a tree item. Its data is valid only until the next iteration.
type Item struct {
	Key
	Data []byte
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

var ErrShortItem = errors.New("the kernel returned a truncated item")

// Search yields the items of a tree from first to last, inclusive. Keys compare as tuples, so the
// range may include items of any kind. The tree may change during iteration. Iteration stops after
// an error, which is ENOENT if the tree does not exist.
func Search(fs *os.File, tree uint64, first, last Key) iter.Seq2[Item, error] {
	return SearchSince(fs, tree, 0, first, last)
}

// Items is Search for all items of one kind and ID.
func Items(fs *os.File, tree, id uint64, kind uint32) iter.Seq2[Item, error] {
	return Search(fs, tree, Key{id, kind, 0}, Key{id, kind, math.MaxUint64})
}

// SearchSince is like Search but skips leaves older than transaction since.
func SearchSince(fs *os.File, tree, since uint64, first, last Key) iter.Seq2[Item, error] {
	batch := uint32(math.MaxUint32)
	if first == last {
		batch = 1 // otherwise the kernel goes on to compare every later key of the leaf
	}
	return SearchInBatches(fs, tree, since, first, last, batch)
}

// SearchInBatches is like SearchSince, but the kernel copies at most batch items ahead of the caller.
func SearchInBatches(fs *os.File, tree, since uint64, first, last Key, batch uint32) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		args, ok := searchBuffers.Get().(*searchArgs)
		if !ok {
			args = &searchArgs{}
		}
		defer searchBuffers.Put(args)
		for from, more := first, true; more && !last.less(from); {
			args.setRange(tree, since, from, last)
			args.items, args.bufSize = batch, searchBuffer
			if err := sys.Ioctl(fs, sys.IocTreeSearchV2, unsafe.Pointer(args)); err != nil {
				yield(Item{}, sys.FailIoctl("search tree", fs.Name(), err))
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

func (a *searchArgs) setRange(tree, since uint64, first, last Key) {
	a.tree = tree
	a.minID, a.minKind, a.minOffset = first.ID, first.Kind, first.Offset
	a.maxID, a.maxKind, a.maxOffset = last.ID, last.Kind, last.Offset
	a.minTransID, a.maxTransID = since, math.MaxUint64
}

// eachItem yields count items from buf and returns the last key. It returns false after an error or
// if yield returns false.
func eachItem(buf []byte, count uint32, yield func(Item, error) bool) (Key, bool) {
	// struct btrfs_ioctl_search_header: transid, id, offset, kind, length.
	const header = 32
	var it Item
	for range count {
		if len(buf) < header {
			yield(Item{}, ErrShortItem)
			return Key{}, false
		}
		it.Key = Key{
			ID:     binary.NativeEndian.Uint64(buf[8:]),
			Offset: binary.NativeEndian.Uint64(buf[16:]),
			Kind:   binary.NativeEndian.Uint32(buf[24:]),
		}
		size := binary.NativeEndian.Uint32(buf[28:])
		buf = buf[header:]
		if uint64(size) > uint64(len(buf)) {
			yield(Item{}, ErrShortItem)
			return Key{}, false
		}
		it.Data, buf = buf[:size:size], buf[size:]
		if !yield(it, nil) {
			return Key{}, false
		}
	}
	return it.Key, true
}
