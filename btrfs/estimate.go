package btrfs

import (
	"context"
	"os"
)

// Bytes implements Plan.
func (s *sending) Bytes(ctx context.Context) (bytes int64, err error) {
	defer failing("estimate", s.sub.UUID.String(), &err)
	t := tally{since: s.since(), encoded: s.flags&sendCompressed != 0, seen: make([]uint64, seenExtents)}
	err = s.walk(ctx, t.since, t.add)
	return t.bytes, err
}

// Size estimates the bytes of data and metadata in a read-only subvolume. Compressed
// extents count as stored, and holes do not count. It reads all the subvolume's
// metadata and needs CAP_SYS_ADMIN.
func Size(ctx context.Context, subvolume *os.File) (int64, error) {
	const own = 0 // the tree of subvolume
	t := tally{encoded: true, seen: make([]uint64, seenExtents)}
	for it, err := range search(subvolume, own, key{}, lastKey()) {
		if err != nil {
			return 0, err
		}
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		t.add(it)
	}
	return t.bytes, nil
}

// seenExtents is the length of tally.seen.
const seenExtents = 1 << 19

// tally adds up what the items of a snapshot's tree, in their order, cost in a send
// stream.
type tally struct {
	since   uint64 // transaction after the parent's; 0: there is none
	encoded bool   // compressed extents are sent as they are
	bytes   int64

	size  uint64   // of the inode that the items are about
	isNew bool     // it is not in the parent
	seen  []uint64 // extents that came before, each where its hash says
}

// What commands take in bytes, with paths of common length.
const (
	costOfInode = 350 // to make it, and give it name, owner, permissions and times
	costOfTimes = 100
	costOfXattr = 60
	costOfWrite = 40
	costOfClone = 180
)

func (t *tally) add(it item) {
	i, isInode := inodeItemOf(it)
	switch {
	case isInode:
		t.size, t.isNew = i.size, i.made >= t.since
		if t.isNew {
			t.bytes += costOfInode
		} else if i.changed >= t.since {
			t.bytes += costOfTimes
		}
	case it.kind == typeXattr && t.isNew:
		t.bytes += costOfXattr + int64(len(it.data))
	case it.kind == typeExtentData:
		t.extent(it)
	}
}

func (t *tally) extent(it item) {
	e, ok := fileExtentOf(it)
	isOld := e.generation < t.since
	switch {
	case !ok, e.kind == extentPrealloc, e.kind == extentRegular && e.disk == 0, isOld && !t.isNew:
	case e.kind == extentRegular && (isOld || t.cameBefore(e)):
		t.bytes += costOfClone
	case e.compressed && t.encoded:
		t.bytes += costOfWrite + int64(e.stored)
	case e.offset < t.size:
		t.bytes += costOfWrite + int64(min(e.length, t.size-e.offset))
	}
}

// cameBefore tells an extent that is shared, unless too many came between.
func (t *tally) cameBefore(e fileExtent) bool {
	part := e.disk + e.into
	at := &t.seen[part*0x9e3779b97f4a7c15>>45] // 19 bits of a multiplicative hash
	same := *at == part
	*at = part
	return same
}
