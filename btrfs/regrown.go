package btrfs

import (
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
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
	parent   fstree.Cursor
	since    uint64 // first transaction covered by the stream
	sector   uint64

	ino, size uint64                // current file; size is 0 if the file is unchanged
	omitted   map[uint64][]byteSpan // by the address of their extent
	lost      []tail
}

// byteSpan is a range within a decompressed extent.
type byteSpan struct{ from, to uint64 }

// add processes the next tree item.
func (r *regrown) add(it fstree.Item) error {
	if it.ID != r.ino {
		r.ino = it.ID
		r.size = 0
	}
	if e, isExtent := fstree.FileExtentOf(it); isExtent && e.Kind == fstree.ExtentRegular {
		r.addReferences(e)
	}
	now, isInode := fstree.InodeItemOf(it)
	if !isInode || now.Changed < r.since || now.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil
	}
	r.size = now.Size
	inParent, err := r.parent.Find(it.Key)
	if err != nil {
		return err
	}
	before, existed := fstree.InodeItemOf(inParent)
	if !existed || before.Created != now.Created || before.Size >= now.Size || before.Size%r.sector == 0 {
		return nil
	}
	return r.checkBlock(before.Size)
}

// checkBlock looks at the block in which the current file ends in the parent.
func (r *regrown) checkBlock(end uint64) error {
	old, err := blockAt(r.parent.Subvolume, r.ino, end)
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
func (r *regrown) addReferences(e fstree.FileExtent) {
	for _, span := range r.omitted[e.Disk] {
		if span.from < e.DecodedOffset || span.from >= e.DecodedOffset+e.Length {
			continue
		}
		from := e.Offset + span.from - e.DecodedOffset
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
	first := fstree.Key{ID: inode, Kind: fstree.TypeExtentData, Offset: at - min(at, maxExtentBytes)}
	for it, err := range fstree.Search(subvolume, fstree.OwnTree, first, fstree.Key{ID: inode, Kind: fstree.TypeExtentData, Offset: at}) {
		if err != nil {
			return storedByte{}, err
		}
		if e, ok := fstree.FileExtentOf(it); ok && e.Kind == fstree.ExtentRegular && e.Disk != 0 && at < e.Offset+e.Length {
			found = storedByte{e.Disk, e.DecodedOffset + at - e.Offset}
		}
	}
	return found, nil
}
