package fstree

import (
	"encoding/binary"
	"errors"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// SkipHole returns the first offset at or after from that may hold data.
func SkipHole(file *os.File, from int64) int64 {
	at, err := file.Seek(from, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return math.MaxInt64
	}
	return max(at, from) // after another error, the read reports it
}

// FileExtent holds selected fields of struct btrfs_file_extent_item. Offsets and lengths are in
// bytes.
type FileExtent struct {
	Kind          uint8 // BTRFS_FILE_EXTENT_*
	Compressed    bool
	Generation    uint64 // transaction that wrote it
	Offset        uint64 // in the file
	Length        uint64 // in the file
	Stored        uint64 // length on the disk or in the leaf
	Disk          uint64 // address on disk; 0 for a hole
	DecodedOffset uint64 // start of the referenced range within the decompressed extent
}

const (
	ExtentInline   = 0 // BTRFS_FILE_EXTENT_INLINE
	ExtentRegular  = 1 // BTRFS_FILE_EXTENT_REG
	ExtentPrealloc = 2 // BTRFS_FILE_EXTENT_PREALLOC
)

// FileExtentOf decodes a file extent item. It returns false for a truncated item or another type.
func FileExtentOf(it Item) (FileExtent, bool) {
	const header, size = 21, 53
	b := it.Data
	if it.Kind != TypeExtentData || len(b) < header {
		return FileExtent{}, false
	}
	u64 := func(at int) uint64 { return binary.LittleEndian.Uint64(b[at:]) }
	e := FileExtent{Kind: b[20], Compressed: b[16] != 0, Generation: u64(0), Offset: it.Offset}
	if e.Kind == ExtentInline {
		e.Length, e.Stored = u64(8), uint64(len(b)-header)
		return e, true
	}
	if len(b) < size {
		return FileExtent{}, false
	}
	e.Disk, e.Stored, e.DecodedOffset, e.Length = u64(21), u64(29), u64(37), u64(45)
	return e, true
}

// InlineHeader is the size of an inline extent item without its data.
const InlineHeader = 21

// DataExtent is a range of a file that is neither a hole nor preallocated.
type DataExtent struct {
	Start, End uint64
	disk       uint64 // address of the extent on disk
	shift      uint64 // offset in the extent minus offset in the file, modulo 2⁶⁴
	Inline     string // an inline extent's item without its generation
}

func (e DataExtent) hasSameSource(other DataExtent) bool {
	return e.disk == other.disk && e.shift == other.shift && e.Inline == other.Inline
}

// DataExtents returns the data of a regular file in order, up to its size.
func (t Tree) DataExtents(file FullInode, blockSize uint64) ([]DataExtent, error) {
	const generationSize = 8
	var list []DataExtent
	for it, err := range t.Items(file.Number, TypeExtentData) {
		if err != nil {
			return nil, err
		}
		e, ok := FileExtentOf(it)
		switch {
		case !ok:
			return nil, ErrShortItem
		case e.Offset >= file.Size:
		case e.Kind == ExtentInline:
			list = append(list, DataExtent{End: min(blockSize, file.Size), Inline: string(it.Data[generationSize:])})
		case e.Kind == ExtentRegular && e.Disk != 0:
			list = append(list, DataExtent{
				Start: e.Offset, End: min(e.Offset+e.Length, file.Size), disk: e.Disk, shift: e.DecodedOffset - e.Offset,
			})
		}
	}
	return list, nil
}

// ByteRange is a range of a file.
type ByteRange struct{ Start, End uint64 }

// UnsharedRanges returns the ranges in which two files do not refer to the same data. sameHoles reports
// whether both have data throughout those ranges.
func UnsharedRanges(a, b []DataExtent) (ranges []ByteRange, sameHoles bool) {
	// next returns whether a list has data at an offset, and where that changes.
	next := func(list []DataExtent, at uint64) (bool, uint64) {
		switch {
		case len(list) == 0:
			return false, math.MaxUint64
		case at < list[0].Start:
			return false, list[0].Start
		}
		return true, list[0].End
	}
	sameHoles = true
	for at := uint64(0); len(a)+len(b) > 0; {
		inA, endA := next(a, at)
		inB, endB := next(b, at)
		end := min(endA, endB)
		sameHoles = sameHoles && inA == inB
		switch last := len(ranges) - 1; {
		case !inA && !inB, inA && inB && a[0].hasSameSource(b[0]):
		case last >= 0 && ranges[last].End == at:
			ranges[last].End = end
		default:
			ranges = append(ranges, ByteRange{at, end})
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

// IsHole reports whether the extent reads as zeros without having been written.
func (e FileExtent) IsHole() bool {
	return e.Kind == ExtentPrealloc || e.Kind == ExtentRegular && e.Disk == 0
}
