package btrfs

import (
	"context"
	"os"
)

// Bytes implements Plan.
func (s *sendPlan) Bytes(ctx context.Context) (bytes int64, err error) {
	defer wrapError("estimate", s.sub.UUID.String(), &err)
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
	err = s.walk(ctx, t.since, func(it item) error {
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

func (t *sizeEstimator) add(it item) {
	i, isInode := inodeItemOf(it)
	switch {
	case isInode:
		t.size, t.isNew = i.size, i.created >= t.since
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

func (t *sizeEstimator) extent(it item) {
	e, ok := fileExtentOf(it)
	isOld := e.generation < t.since
	isHole := e.kind == extentRegular && e.disk == 0
	switch {
	case !ok, e.kind == extentPrealloc, isHole, isOld && !t.isNew:
	case e.kind == extentRegular && (isOld || t.seen.add(e.disk+e.decodedOffset)):
		t.bytes += costOfClone
	case e.compressed && t.encoded:
		t.bytes += costOfWrite + int64(e.stored)
	case e.offset < t.size:
		t.bytes += costOfWrite + int64(min(e.length, t.size-e.offset))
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
	err = s.walk(ctx, since, func(it item) error {
		if inode, isInode := inodeItemOf(it); isInode {
			size = inode.size
		}
		if it.kind != typeExtentData {
			return nil
		}
		e, ok := fileExtentOf(it)
		isEmpty := e.kind == extentPrealloc || e.kind == extentRegular && e.disk == 0
		if ok && !isEmpty && e.generation >= since && e.offset < size {
			bytes += int64(min(e.length, size-e.offset))
		}
		return nil
	})
	return bytes, err
}

// measure calls count with the plan that a new snapshot of share would have.
func (p *Pool) measure(share Share, parent UUID, count func(*sendPlan) (int64, error)) (int64, error) {
	dir, err := p.openKnown(share.ID, share.UUID)
	if err != nil {
		return 0, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	plan := sendPlan{snapshot: dir, sub: Subvolume{ID: share.ID, UUID: share.UUID}, flags: sendCompressed}
	if !parent.IsZero() {
		if plan.parent, err = p.Subvolume(parent); err != nil {
			return 0, err
		}
	}
	bytes, err := count(&plan)
	return bytes, fail("estimate", share.UUID.String(), err)
}
