package btrfs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// inlineHeader is the size of an inline extent item without its data.
const inlineHeader = 21

// dataExtent is a range of a file that is neither a hole nor preallocated.
type dataExtent struct {
	start, end uint64
	disk       uint64 // address of the extent on disk
	shift      uint64 // offset in the extent minus offset in the file, modulo 2⁶⁴
	inline     string // an inline extent's item without its generation
}

func (e dataExtent) hasSameSource(other dataExtent) bool {
	return e.disk == other.disk && e.shift == other.shift && e.inline == other.inline
}

// dataExtents returns the data of a regular file in order, up to its size.
func (t fileTree) dataExtents(file fullInode, blockSize uint64) ([]dataExtent, error) {
	const generationSize = 8
	var list []dataExtent
	for it, err := range t.items(file.number, typeExtentData) {
		if err != nil {
			return nil, err
		}
		e, ok := fileExtentOf(it)
		switch {
		case !ok:
			return nil, errShortItem
		case e.offset >= file.size:
		case e.kind == extentInline:
			list = append(list, dataExtent{end: min(blockSize, file.size), inline: string(it.data[generationSize:])})
		case e.kind == extentRegular && e.disk != 0:
			list = append(list, dataExtent{
				start: e.offset, end: min(e.offset+e.length, file.size), disk: e.disk, shift: e.decodedOffset - e.offset,
			})
		}
	}
	return list, nil
}

// byteRange is a range of a file.
type byteRange struct{ start, end uint64 }

// unsharedRanges returns the ranges in which two files do not refer to the same data. sameHoles reports
// whether both have data throughout those ranges.
func unsharedRanges(a, b []dataExtent) (ranges []byteRange, sameHoles bool) {
	// next returns whether a list has data at an offset, and where that changes.
	next := func(list []dataExtent, at uint64) (bool, uint64) {
		switch {
		case len(list) == 0:
			return false, math.MaxUint64
		case at < list[0].start:
			return false, list[0].start
		}
		return true, list[0].end
	}
	sameHoles = true
	for at := uint64(0); len(a)+len(b) > 0; {
		inA, endA := next(a, at)
		inB, endB := next(b, at)
		end := min(endA, endB)
		sameHoles = sameHoles && inA == inB
		switch last := len(ranges) - 1; {
		case !inA && !inB, inA && inB && a[0].hasSameSource(b[0]):
		case last >= 0 && ranges[last].end == at:
			ranges[last].end = end
		default:
			ranges = append(ranges, byteRange{at, end})
		}
		if inA && endA == end {
			a = a[1:]
		}
		if inB && endB == end {
			b = b[1:]
		}
		at = end
	}
	return ranges, sameHoles
}

// sameData reports whether two regular files have the same content and holes. It never trusts their times.
// A range that cannot be read in either file counts as different. In a received snapshot, holes equal zeros,
// because a send stream may turn either into the other.
func (t revertTrees) sameData(ctx context.Context, live, to fullInode) (bool, error) {
	if live.size != to.size {
		return false, nil
	}
	have, err := t.live.dataExtents(live, t.blockSize)
	if err != nil {
		return false, err
	}
	want, err := t.to.dataExtents(to, t.blockSize)
	if err != nil {
		return false, err
	}
	ranges, sameHoles := unsharedRanges(have, want)
	if !sameHoles && !t.isToReceived() {
		return false, nil
	}
	if len(ranges) == 0 {
		return true, nil
	}
	liveFile, err := t.live.openHandle(live.handle(), unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return false, err
	}
	defer liveFile.Close() //nolint:errcheck // opened for reading
	toFile, err := t.to.openHandle(to.handle(), unix.O_RDONLY|unix.O_NOATIME)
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

func sameRanges(ctx context.Context, a, b *os.File, ranges []byteRange) (bool, error) {
	size := min(dataChunk, ranges[len(ranges)-1].end)
	dataA, dataB := make([]byte, size), make([]byte, size)
	for _, r := range ranges {
		for at := r.start; at < r.end; at += size {
			if ctx.Err() != nil {
				return false, context.Cause(ctx)
			}
			n := min(size, r.end-at)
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

// restoreData gives file, which is the inode live, the content of the inode to and the dataFlags among flags. It clones
// only the ranges that the two do not share.
func (t revertTrees) restoreData(ctx context.Context, file *os.File, live, to fullInode, flags InodeFlags) error {
	have, err := t.live.dataExtents(live, t.blockSize)
	if err != nil {
		return err
	}
	want, err := t.to.dataExtents(to, t.blockSize)
	if err != nil {
		return err
	}
	isInline := func(list []dataExtent) bool { return len(list) > 0 && list[0].inline != "" }
	otherMode := (live.flags^flags)&dataFlags != 0 || (live.flags^to.flags)&flagNoChecksums != 0
	kept := min(live.size, to.size) / t.blockSize * t.blockSize
	if otherMode || isInline(have) || isInline(want) {
		kept = 0
	}
	if to.flags&^live.flags&flagPrealloc != 0 {
		if err := markPreallocated(file, live.size+t.blockSize); err != nil {
			return err
		}
	}
	if err := file.Truncate(int64(kept)); err != nil {
		return err
	}
	if otherMode { // the kernel changes this only for an empty file
		if err := setDataFlags(file, flags); err != nil {
			return err
		}
	}
	if to.size == 0 {
		return nil
	}
	source, err := t.to.openHandle(to.handle(), unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // opened for reading
	ranges, _ := unsharedRanges(have, want)
	err = cloneRanges(ctx, file, source, append(rangesBelow(ranges, kept), byteRange{kept, to.size}))
	if errors.Is(err, unix.EINVAL) { // only one of the two has checksums
		return copyExtents(ctx, file, source, want, to.size)
	}
	return err
}

// markPreallocated sets flagPrealloc by allocating a block past the end of a file, which the caller must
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
func rangesBelow(ranges []byteRange, limit uint64) []byteRange {
	var below []byteRange
	for _, r := range ranges {
		if r.start < limit {
			below = append(below, byteRange{r.start, min(r.end, limit)})
		}
	}
	return below
}

func cloneRanges(ctx context.Context, file, source *os.File, ranges []byteRange) error {
	for _, r := range ranges {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if r.start == r.end {
			continue
		}
		if err := CloneRange(file, int64(r.start), source, int64(r.start), int64(r.end-r.start)); err != nil {
			return err
		}
	}
	return nil
}

// copyExtents replaces the content of file with a copy of the given extents of source.
func copyExtents(ctx context.Context, file, source *os.File, extents []dataExtent, size uint64) error {
	if err := file.Truncate(0); err != nil {
		return err
	}
	buffer := make([]byte, dataChunk)
	for _, e := range extents {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		data := io.NewSectionReader(source, int64(e.start), int64(e.end-e.start))
		if _, err := io.CopyBuffer(io.NewOffsetWriter(file, int64(e.start)), data, buffer); err != nil {
			return err
		}
	}
	return file.Truncate(int64(size))
}
