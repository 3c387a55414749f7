package repo

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"btrmesh/vault/format"
)

// location is one stored copy of a blob.
type location struct {
	format.Entry
	pack     format.ID
	packSize int64
	ordinal  int // numbers the records of one view
}

func compareLocations(a, b location) int {
	return cmp.Or(a.pack.Compare(b.pack), cmp.Compare(a.Offset, b.Offset))
}

// view is an immutable state of the index. It keeps its segments open until its last user releases it.
type view struct {
	segments    []*segment
	starts      []int // the ordinal of each segment's first record
	records     int
	users       atomic.Int32
	storedBytes func() int64
}

func newView(segments []*segment) *view {
	v := &view{segments: segments}
	for _, s := range segments {
		s.views.Add(1)
		v.starts = append(v.starts, v.records)
		v.records += s.records
	}
	v.users.Store(1)
	v.storedBytes = sync.OnceValue(func() int64 {
		total := v.files().total()
		for _, pack := range v.packs() {
			total += pack.size
		}
		return total
	})
	return v
}

func (v *view) release() {
	if v.users.Add(-1) > 0 {
		return
	}
	for _, s := range v.segments {
		if s.views.Add(-1) == 0 {
			s.close()
		}
	}
}

func (v *view) files() listing {
	files := listing{}
	for _, s := range v.segments {
		for _, file := range s.files {
			files[file.id] = file.size
		}
	}
	return files
}

// packs returns the largest row of each pack.
func (v *view) packs() map[format.ID]*packRow {
	packs := map[format.ID]*packRow{}
	for _, s := range v.segments {
		for i := range s.packs {
			row := &s.packs[i]
			if known := packs[row.id]; known == nil || known.size < row.size {
				packs[row.id] = row
			}
		}
	}
	return packs
}

func (v *view) locate(segment, number int, r *record) location {
	pack := &v.segments[segment].packs[r.pack()]
	return location{Entry: r.entry(), pack: pack.id, packSize: pack.size, ordinal: v.starts[segment] + number}
}

// find appends the copies of a blob to dst, always in the same order. If all is false it may stop after the first.
func (v *view) find(dst []location, blob format.Blob, all bool) ([]location, error) {
	wanted := newRecord(format.Entry{ID: blob.ID, Type: blob.Type}, 0)
	for i, s := range v.segments {
		err := s.find(&wanted, func(number int, r *record) { dst = append(dst, v.locate(i, number, r)) })
		if err != nil {
			return nil, err
		}
		if !all && len(dst) > 0 {
			break
		}
	}
	return dst, nil
}

func (v *view) at(ordinal int) (location, error) {
	next, _ := slices.BinarySearch(v.starts, ordinal+1)
	segment := next - 1
	number := ordinal - v.starts[segment]
	r, err := v.segments[segment].at(number)
	if err != nil {
		return location{}, err
	}
	return v.locate(segment, number, r), nil
}

// eachBlob visits the copies of each blob. visit must not keep the slice.
func (v *view) eachBlob(ctx context.Context, visit func(copies []location) error) error {
	var copies []location
	err := scanSegments(v.segments, func(segment, number int, r *record) error {
		if number%blockRecords == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		next := v.locate(segment, number, r)
		if len(copies) > 0 && copies[0].Blob() != next.Blob() {
			if err := visit(copies); err != nil {
				return err
			}
			copies = copies[:0]
		}
		copies = append(copies, next)
		return nil
	})
	if err != nil || len(copies) == 0 {
		return err
	}
	return visit(copies)
}

// eachPack visits the given packs in turn, with their wanted entries in the order of the file.
// It scans the index once for each group of packs that fits in memory.
func (v *view) eachPack(ctx context.Context, packs []format.ID, wanted func(ordinal int) bool, visit func(format.Pack) error) error {
	const maxGroupBlobs = 200_000
	if len(packs) == 0 {
		return nil
	}
	rows := v.packs()
	for len(packs) > 0 {
		count := 0
		for blobs := 0; count < len(packs) && blobs < maxGroupBlobs; count++ {
			blobs += int(rows[packs[count]].blobs)
		}
		entries, err := v.collect(ctx, packs[:count], wanted)
		if err != nil {
			return err
		}
		for i, id := range packs[:count] {
			slices.SortFunc(entries[i], func(a, b format.Entry) int { return cmp.Compare(a.Offset, b.Offset) })
			if err := visit(format.Pack{ID: id, Blobs: slices.Compact(entries[i])}); err != nil {
				return err
			}
		}
		packs = packs[count:]
	}
	return nil
}

func (v *view) collect(ctx context.Context, packs []format.ID, wanted func(ordinal int) bool) ([][]format.Entry, error) {
	entries := make([][]format.Entry, len(packs))
	byPack := make(map[format.ID]*[]format.Entry, len(packs))
	for i, id := range packs {
		byPack[id] = &entries[i]
	}
	for i, s := range v.segments {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		byRow := make([]*[]format.Entry, len(s.packs))
		for row, pack := range s.packs {
			byRow[row] = byPack[pack.id]
		}
		err := scanSegments([]*segment{s}, func(_, number int, r *record) error {
			if into := byRow[r.pack()]; into != nil && wanted(v.starts[i]+number) {
				*into = append(*into, r.entry())
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}

func everyBlob(int) bool { return true }

// ordinals is a set of the records of one view.
type ordinals []uint64

func (v *view) newOrdinals() ordinals { return make(ordinals, v.records/64+1) }

func (o ordinals) add(ordinal int) { o[ordinal/64] |= 1 << (ordinal % 64) }

func (o ordinals) has(ordinal int) bool { return o[ordinal/64]&(1<<(ordinal%64)) != 0 }
