package btrfs

import (
	"context"
	"iter"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/snapshot/inodes"
)

// mapping is a range of a file with the place that its bytes come from.
type mapping struct {
	inodes.Range
	place dataPlace
}

// dataPlace identifies stored data. The zero value is a hole.
//
// Two files with equal places at an offset have equal bytes there. This holds for NoCOW and preallocated files too,
// because btrfs never overwrites an extent that a snapshot refers to. Generations alone would not show this: a clone can
// put an old extent in a new position, and a hole has no extent.
type dataPlace struct {
	disk       uint64 // address of the extent
	shift      int64  // offset in the decoded extent minus offset in the file; it survives the splitting of an item
	generation uint64 // protects against a balance that reuses an address between two searches
	inline     string // the whole item of an inline extent
}

func placeOf(e fstree.FileExtent, it fstree.Item) dataPlace {
	switch {
	case e.Kind == fstree.ExtentInline:
		return dataPlace{inline: string(it.Data)}
	case e.IsHole():
		return dataPlace{}
	}
	return dataPlace{disk: e.Disk, shift: int64(e.DecodedOffset) - int64(e.Offset), generation: e.Generation}
}

// mappings yields ranges that cover the first size bytes of a file without gaps. Iteration stops after an error.
func mappings(ctx context.Context, t fstree.Tree, number uint64, size int64) iter.Seq2[mapping, error] {
	return func(yield func(mapping, error) bool) {
		var at int64
		for it, err := range t.Items(number, fstree.TypeExtentData) {
			e, ok := fstree.FileExtentOf(it)
			if err == nil && !ok {
				err = fstree.ErrShortItem
			}
			if err == nil {
				err = context.Cause(ctx)
			}
			if err != nil {
				yield(mapping{}, err)
				return
			}
			start := max(int64(e.Offset), at)
			end := int64(min(e.Offset+e.Length, uint64(size)))
			if start >= end {
				continue
			}
			if at < start && !yield(mapping{Start: at, End: start}, nil) {
				return
			}
			if !yield(mapping{inodes.Range{Start: start, End: end}, placeOf(e, it)}, nil) {
				return
			}
			at = end
		}
		if at < size {
			yield(mapping{Start: at, End: size}, nil)
		}
	}
}

// Holes includes preallocated space. Like SEEK_HOLE, it counts the whole block of an inline extent as data.
func (s *inodeSource) Holes(ctx context.Context, file inodes.Inode) ([]inodes.Range, error) {
	const minBlock = 4096
	if file.IsDense {
		return nil, nil
	}
	var holes []inodes.Range
	for m, err := range mappings(ctx, s.now, file.Number, file.Size) {
		if err != nil {
			return nil, err
		}
		if m.place != (dataPlace{}) {
			continue
		}
		if m.Start > 0 {
			m.Start = max(m.Start, minBlock)
		}
		holes = inodes.Append(holes, m.Range)
	}
	return holes, nil
}

// Differences compares the two extent maps and reads no data.
func (s *inodeSource) Differences(ctx context.Context, file inodes.Inode, old uint64) ([]inodes.Range, error) {
	nextOld, stop := iter.Pull2(mappings(ctx, s.old, old, file.Size))
	defer stop()
	var differences []inodes.Range
	var was mapping
	for now, err := range mappings(ctx, s.now, file.Number, file.Size) {
		if err != nil {
			return nil, err
		}
		for at := now.Start; at < now.End; at = min(now.End, was.End) {
			if was.End <= at {
				was, err, _ = nextOld() // both sequences cover the same bytes
				if err != nil {
					return nil, err
				}
			}
			if was.place != now.place {
				differences = inodes.Append(differences, inodes.Range{Start: at, End: min(now.End, was.End)})
			}
		}
	}
	return differences, nil
}
