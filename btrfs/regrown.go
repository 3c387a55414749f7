package btrfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// regrown works around a kernel bug that loses data in an incremental stream. It finds the affected files, for
// which [tails] then sends the missing bytes.
//
// Truncating a file leaves the cut-off bytes in its last block. If the file is longer in the snapshot than in the
// parent and still refers to that block, SEND calls the block unchanged and only sets the size, so the receiver gets
// zeros. (In fs/btrfs/send.c, is_extent_unchanged ignores the sizes.) Ordinary writes replace the block. It stays
// when a reflink brings the longer version back, as in a rollback, and when the snapshot is older than the parent.
// Later files of the stream may clone the block from the receiver's copy, and then lack the bytes too.
type regrown struct {
	snapshot *os.File
	parent   cursor
	since    uint64 // first transaction covered by the stream
	sector   uint64

	ino, size uint64                // current file; size is 0 if the file is unchanged
	omitted   map[uint64][]byteSpan // by the address of their extent
	lost      []tail
}

// byteSpan is a range within a decompressed extent.
type byteSpan struct{ from, to uint64 }

// add processes the next tree item.
func (r *regrown) add(it item) error {
	if it.id != r.ino {
		r.ino = it.id
		r.size = 0
	}
	if e, isExtent := fileExtentOf(it); isExtent && e.kind == extentRegular {
		r.addReferences(e)
	}
	now, isInode := inodeItemOf(it)
	if !isInode || now.changed < r.since || now.mode&unix.S_IFMT != unix.S_IFREG {
		return nil
	}
	r.size = now.size
	inParent, err := r.parent.find(it.key)
	if err != nil {
		return err
	}
	before, existed := inodeItemOf(inParent)
	if !existed || before.created != now.created || before.size >= now.size || before.size%r.sector == 0 {
		return nil
	}
	return r.checkBlock(before.size)
}

// checkBlock looks at the block in which the current file ends in the parent.
func (r *regrown) checkBlock(end uint64) error {
	old, err := blockAt(r.parent.subvolume, r.ino, end)
	if err != nil || old.disk == 0 {
		return err
	}
	current, err := blockAt(r.snapshot, r.ino, end)
	if err != nil || current != old {
		return err
	}
	length := min(r.sector-end%r.sector, r.size-end)
	r.lost = append(r.lost, tail{r.ino, end, end + length})
	r.omitted[old.disk] = append(r.omitted[old.disk], byteSpan{old.offset, old.offset + length})
	return nil
}

// addReferences adds the omitted bytes that an extent of the current file refers to.
func (r *regrown) addReferences(e fileExtent) {
	for _, span := range r.omitted[e.disk] {
		if span.from < e.decodedOffset || span.from >= e.decodedOffset+e.length {
			continue
		}
		from := e.offset + span.from - e.decodedOffset
		found := tail{r.ino, from, min(from+span.to-span.from, r.size)}
		if found.from < found.to && found != r.lost[len(r.lost)-1] {
			r.lost = append(r.lost, found)
		}
	}
}

// storedByte locates a byte of a file on the disk. The zero value stands for a hole or inline data.
type storedByte struct {
	disk   uint64 // address of the extent
	offset uint64 // within the decompressed extent
}

// maxExtentBytes is the longest range of a file that one extent item covers.
const maxExtentBytes = 256 << 20

func blockAt(subvolume *os.File, inode, at uint64) (found storedByte, err error) {
	first := key{inode, typeExtentData, at - min(at, maxExtentBytes)}
	for it, err := range search(subvolume, ownTree, first, key{inode, typeExtentData, at}) {
		if err != nil {
			return storedByte{}, err
		}
		if e, ok := fileExtentOf(it); ok && e.kind == extentRegular && e.disk != 0 && at < e.offset+e.length {
			found = storedByte{e.disk, e.decodedOffset + at - e.offset}
		}
	}
	return found, nil
}
