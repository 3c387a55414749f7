package inplace

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
)

// sameData reports whether two regular files have the same content and holes. It never trusts their times.
// A range that cannot be read in either file counts as different. In a received snapshot, holes equal zeros,
// because a send stream may turn either into the other.
func (t revertTrees) sameData(ctx context.Context, live, to fstree.FullInode) (bool, error) {
	if live.Size != to.Size {
		return false, nil
	}
	have, err := t.live.DataExtents(live, t.blockSize)
	if err != nil {
		return false, err
	}
	want, err := t.to.DataExtents(to, t.blockSize)
	if err != nil {
		return false, err
	}
	ranges, sameHoles := fstree.UnsharedRanges(have, want)
	if !sameHoles && !t.isToReceived() {
		return false, nil
	}
	if len(ranges) == 0 {
		return true, nil
	}
	liveFile, err := t.live.OpenHandle(live.Handle(), unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return false, err
	}
	defer liveFile.Close() //nolint:errcheck // opened for reading
	toFile, err := t.to.OpenHandle(to.Handle(), unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return false, err
	}
	defer toFile.Close() //nolint:errcheck // opened for reading
	same, err := sameRanges(ctx, liveFile, toFile, ranges)
	if errors.Is(err, unix.EIO) {
		return false, nil
	}
	return same, err
}

// dataChunk is the number of bytes that a revert compares or copies at once.
const dataChunk = 128 << 10

func sameRanges(ctx context.Context, a, b *os.File, ranges []fstree.ByteRange) (bool, error) {
	size := min(dataChunk, ranges[len(ranges)-1].End)
	dataA, dataB := make([]byte, size), make([]byte, size)
	for _, r := range ranges {
		for at := r.Start; at < r.End; at += size {
			if ctx.Err() != nil {
				return false, context.Cause(ctx)
			}
			n := min(size, r.End-at)
			if _, err := a.ReadAt(dataA[:n], int64(at)); err != nil {
				return false, err
			}
			if _, err := b.ReadAt(dataB[:n], int64(at)); err != nil {
				return false, err
			}
			if !bytes.Equal(dataA[:n], dataB[:n]) {
				return false, nil
			}
		}
	}
	return true, nil
}

// restoreData gives file, which is the inode live, the content of the inode to and the DataFlags among flags. It clones
// only the ranges that the two do not share.
func (t revertTrees) restoreData(ctx context.Context, file *os.File, live, to fstree.FullInode, flags btrfs.InodeFlags) error {
	have, err := t.live.DataExtents(live, t.blockSize)
	if err != nil {
		return err
	}
	want, err := t.to.DataExtents(to, t.blockSize)
	if err != nil {
		return err
	}
	isInline := func(list []fstree.DataExtent) bool { return len(list) > 0 && list[0].Inline != "" }
	otherMode := (live.Flags^flags)&fstree.DataFlags != 0 || (live.Flags^to.Flags)&fstree.FlagNoChecksums != 0
	kept := min(live.Size, to.Size) / t.blockSize * t.blockSize
	if otherMode || isInline(have) || isInline(want) {
		kept = 0
	}
	if to.Flags&^live.Flags&fstree.FlagPrealloc != 0 {
		if err := markPreallocated(file, live.Size+t.blockSize); err != nil {
			return err
		}
	}
	if err := file.Truncate(int64(kept)); err != nil {
		return err
	}
	if otherMode { // the kernel changes this only for an empty file
		if err := fstree.SetDataFlags(file, flags); err != nil {
			return err
		}
	}
	if to.Size == 0 {
		return nil
	}
	source, err := t.to.OpenHandle(to.Handle(), unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // opened for reading
	ranges, _ := fstree.UnsharedRanges(have, want)
	err = cloneRanges(ctx, file, source, append(rangesBelow(ranges, kept), fstree.ByteRange{Start: kept, End: to.Size}))
	if errors.Is(err, unix.EINVAL) { // only one of the two has checksums
		return copyExtents(ctx, file, source, want, to.Size)
	}
	return err
}

// markPreallocated sets FlagPrealloc by allocating a block past the end of a file, which the caller must
// truncate. A clone does not set the flag, and lseek(2) then reports preallocated ranges as data. That is
// no reason to fail on a full pool.
func markPreallocated(file *os.File, pastEnd uint64) error {
	err := unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_KEEP_SIZE, int64(pastEnd), 1)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return nil
	}
	return err
}

// rangesBelow cuts sorted ranges off at limit.
func rangesBelow(ranges []fstree.ByteRange, limit uint64) []fstree.ByteRange {
	var below []fstree.ByteRange
	for _, r := range ranges {
		if r.Start < limit {
			below = append(below, fstree.ByteRange{Start: r.Start, End: min(r.End, limit)})
		}
	}
	return below
}

func cloneRanges(ctx context.Context, file, source *os.File, ranges []fstree.ByteRange) error {
	for _, r := range ranges {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if r.Start == r.End {
			continue
		}
		if err := btrfs.CloneRange(file, int64(r.Start), source, int64(r.Start), int64(r.End-r.Start)); err != nil {
			return err
		}
	}
	return nil
}

// copyExtents replaces the content of file with a copy of the given extents of source.
func copyExtents(ctx context.Context, file, source *os.File, extents []fstree.DataExtent, size uint64) error {
	if err := file.Truncate(0); err != nil {
		return err
	}
	buffer := make([]byte, dataChunk)
	for _, e := range extents {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		data := io.NewSectionReader(source, int64(e.Start), int64(e.End-e.Start))
		if _, err := io.CopyBuffer(io.NewOffsetWriter(file, int64(e.Start)), data, buffer); err != nil {
			return err
		}
	}
	return file.Truncate(int64(size))
}
