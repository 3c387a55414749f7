package btrfs

import (
	"context"
	"os"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Bytes implements Plan.
func (s *sendPlan) Bytes(ctx context.Context) (bytes int64, err error) {
	defer sys.WrapError("estimate", s.sub.UUID.String(), &err)
	if !s.surveyFollowsChange() {
		return s.estimate(ctx)
	}
	found, err := s.survey(ctx)
	if err != nil {
		return 0, err
	}
	return found.bytes, nil
}

func (s *sendPlan) newEstimator() *sizeEstimator {
	return &sizeEstimator{since: s.since(), encoded: s.isEncoded()}
}

// estimate reads only the leaves that are newer than the parent. The subvolume may be writable.
func (s *sendPlan) estimate(ctx context.Context) (bytes int64, err error) {
	t := s.newEstimator()
	err = s.walk(ctx, t.since, func(it fstree.Item) error {
		t.add(it)
		return nil
	})
	return t.bytes, err
}

// Size estimates the bytes of data and metadata in a read-only subvolume. Compressed
// extents count as stored, and holes do not count. It reads all the subvolume's
// metadata and needs CAP_SYS_ADMIN.
func Size(ctx context.Context, subvolume *os.File) (int64, error) {
	const own = 0 // the tree of subvolume
	t := sizeEstimator{encoded: true}
	for it, err := range fstree.Search(subvolume, own, fstree.Key{}, fstree.LastKey()) {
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

// sizeEstimator estimates the size of a send stream from a snapshot's tree items, which must be
// added in key order.
type sizeEstimator struct {
	since   uint64 // first transaction after the parent; 0 for a full send
	encoded bool   // compressed extents are sent without decompression
	bytes   int64

	size  uint64 // size of the current inode
	isNew bool   // the current inode is not in the parent
	seen  extentSet
}

// Approximate sizes of stream commands in bytes, assuming typical path lengths.
const (
	costOfInode = 350 // create, rename, chown, chmod and utimes
	costOfTimes = 100
	costOfXattr = 60
	costOfWrite = 40
	costOfClone = 180
)

func (t *sizeEstimator) add(it fstree.Item) {
	i, isInode := fstree.InodeItemOf(it)
	switch {
	case isInode:
		t.size, t.isNew = i.Size, i.Created >= t.since
		if t.isNew {
			t.bytes += costOfInode
		} else if i.Changed >= t.since {
			t.bytes += costOfTimes
		}
	case it.Kind == fstree.TypeXattr && t.isNew:
		t.bytes += costOfXattr + int64(len(it.Data))
	case it.Kind == fstree.TypeExtentData:
		t.extent(it)
	}
}

func (t *sizeEstimator) extent(it fstree.Item) {
	e, ok := fstree.FileExtentOf(it)
	isOld := e.Generation < t.since
	isHole := e.Kind == fstree.ExtentRegular && e.Disk == 0
	switch {
	case !ok, e.Kind == fstree.ExtentPrealloc, isHole, isOld && !t.isNew:
	case e.Kind == fstree.ExtentRegular && (isOld || t.seen.add(e.Disk+e.DecodedOffset)):
		t.bytes += costOfClone
	case e.Compressed && t.encoded:
		t.bytes += costOfWrite + int64(e.Stored)
	case e.Offset < t.size:
		t.bytes += costOfWrite + int64(min(e.Length, t.size-e.Offset))
	}
}

// Estimate returns the size that [Plan.Bytes] would report for a new snapshot of share, without taking
// one. parent is a local UUID, or zero for a full stream. Unflushed writes are not counted.
func (p *Pool) Estimate(ctx context.Context, share Share, parent UUID) (int64, error) {
	return p.measure(share, parent, func(plan *sendPlan) (int64, error) { return plan.estimate(ctx) })
}

// ContentBytes is like [Pool.Estimate], but returns the bytes of file content that a reader would see. Compressed and
// shared extents count in full, and holes do not count.
func (p *Pool) ContentBytes(ctx context.Context, share Share, parent UUID) (int64, error) {
	return p.measure(share, parent, func(plan *sendPlan) (int64, error) { return plan.contentBytes(ctx) })
}

func (s *sendPlan) contentBytes(ctx context.Context) (bytes int64, err error) {
	since := s.since()
	var size uint64 // of the current inode
	err = s.walk(ctx, since, func(it fstree.Item) error {
		if inode, isInode := fstree.InodeItemOf(it); isInode {
			size = inode.Size
		}
		if it.Kind != fstree.TypeExtentData {
			return nil
		}
		e, ok := fstree.FileExtentOf(it)
		isEmpty := e.Kind == fstree.ExtentPrealloc || e.Kind == fstree.ExtentRegular && e.Disk == 0
		if ok && !isEmpty && e.Generation >= since && e.Offset < size {
			bytes += int64(min(e.Length, size-e.Offset))
		}
		return nil
	})
	return bytes, err
}

// measure calls count with the plan that a new snapshot of share would have.
func (p *Pool) measure(share Share, parent UUID, count func(*sendPlan) (int64, error)) (int64, error) {
	dir, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return 0, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	plan := sendPlan{snapshot: dir, sub: Subvolume{ID: share.ID, UUID: share.UUID}, flags: sendCompressed, private: p.privateInodesOf(share)}
	if !parent.IsZero() {
		if plan.parent, err = p.Subvolume(parent); err != nil {
			return 0, err
		}
	}
	bytes, err := count(&plan)
	return bytes, sys.Fail("estimate", share.UUID.String(), err)
}
