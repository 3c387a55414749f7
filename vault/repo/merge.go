package repo

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"math"
	mathrand "math/rand/v2"
	"os"
	"path"
	"slices"

	"btrmesh/vault/format"
)

const (
	scanBlocks = 64 // per read of a cursor
	droppedRow = math.MaxUint32
)

// cursor reads the records of a segment in order.
type cursor struct {
	segment *segment
	ordinal int // of the segment
	number  int // of the current record
	buf     []byte
	records []byte // starts with the current record
}

func (c *cursor) current() *record { return (*record)(c.records) }

func (c *cursor) fill() (err error) {
	if len(c.records) == 0 && c.number < c.segment.records {
		c.records, err = c.segment.readBlocks(c.number/blockRecords, c.buf)
	}
	return err
}

func (c *cursor) isBefore(other *cursor) bool {
	a := c.current()
	b := other.current()
	if a.fence() != b.fence() {
		return a.fence() < b.fence()
	}
	return bytes.Compare(a.key(), b.key()) < 0
}

// scanSegments visits all records in the order of their keys. visit may change the record, but not keep it.
func scanSegments(segments []*segment, visit func(segment, number int, r *record) error) error {
	var cursors []*cursor
	for i, s := range segments {
		if s.records == 0 {
			continue
		}
		c := &cursor{segment: s, ordinal: i, buf: make([]byte, min(scanBlocks, len(s.fences))*blockSize)}
		if err := c.fill(); err != nil {
			return err
		}
		cursors = append(cursors, c)
	}
	for len(cursors) > 0 {
		first := 0
		for i := 1; i < len(cursors); i++ {
			if cursors[i].isBefore(cursors[first]) {
				first = i
			}
		}
		c := cursors[first]
		if err := visit(c.ordinal, c.number, c.current()); err != nil {
			return err
		}
		c.number++
		c.records = c.records[recordSize:]
		if err := c.fill(); err != nil {
			return err
		}
		if len(c.records) == 0 {
			cursors = slices.Delete(cursors, first, first+1)
		}
	}
	return nil
}

// segmentWriter encodes the blocks of a segment.
type segmentWriter struct {
	segment *segment
	out     io.Writer
	block   []byte
}

func newSegmentWriter(out io.Writer, files []fileRow, packs []packRow) *segmentWriter {
	return &segmentWriter{segment: &segment{files: files, packs: packs, salt: mathrand.Uint32()}, out: out}
}

func (w *segmentWriter) add(r *record) error {
	if len(w.block) == 0 {
		w.segment.fences = append(w.segment.fences, r.fence())
	}
	w.block = append(w.block, r[:]...)
	w.segment.records++
	if w.segment.records%blockRecords != 0 {
		return nil
	}
	return w.endBlock()
}

func (w *segmentWriter) endBlock() error {
	if len(w.block) == 0 {
		return nil
	}
	w.block = byteOrder.AppendUint32(w.block, w.segment.checksum(len(w.segment.fences)-1, w.block))
	_, err := w.out.Write(w.block)
	w.block = w.block[:0]
	return err
}

func (w *segmentWriter) finish() error {
	if err := w.endBlock(); err != nil {
		return err
	}
	_, err := w.out.Write(w.segment.encodeTables())
	return err
}

// segmentOf returns a segment in memory for one index file.
func segmentOf(file fileRow, content format.Index) (*segment, error) {
	packs := make([]packRow, len(content.Packs))
	count := 0
	for i, pack := range content.Packs {
		packs[i] = packRow{id: pack.ID, size: pack.Size(), blobs: uint32(len(pack.Blobs))}
		count += len(pack.Blobs)
	}
	records := make([]record, 0, count)
	for i, pack := range content.Packs {
		for _, e := range pack.Blobs {
			records = append(records, newRecord(e, uint32(i)))
		}
	}
	order := make([]*record, count)
	for i := range records {
		order[i] = &records[i]
	}
	slices.SortFunc(order, func(a, b *record) int { return bytes.Compare(a[:], b[:]) })
	var out bytes.Buffer
	w := newSegmentWriter(&out, []fileRow{file}, packs)
	for _, r := range order {
		if err := w.add(r); err != nil {
			return nil, err
		}
	}
	if err := w.finish(); err != nil {
		return nil, err
	}
	w.segment.source = bytes.NewReader(out.Bytes())
	return w.segment, nil
}

// mergeSegments combines the parts of segments that come from the index files to keep.
// The result is in the cache, or in memory if the cache does not take it.
func mergeSegments(local cache, segments []*segment, keep func(file format.ID) bool) (*segment, error) {
	name := path.Join(segmentDir, rand.Text())
	if mergeToCache(local, name, segments, keep) == nil {
		if merged, err := openSegment(local, name); err == nil {
			return merged, nil
		}
	}
	local.remove(name)
	var out bytes.Buffer
	if err := mergeTo(&out, segments, keep); err != nil {
		return nil, err
	}
	return decodeSegment(bytes.NewReader(out.Bytes()), int64(out.Len()))
}

func mergeToCache(local cache, name string, segments []*segment, keep func(format.ID) bool) error {
	file, err := local.open(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(file, scanBlocks*blockSize)
	err = mergeTo(out, segments, keep)
	return errors.Join(err, out.Flush(), file.Close())
}

func mergeTo(out io.Writer, segments []*segment, keep func(format.ID) bool) error {
	var files []fileRow
	var packs []packRow
	newPackNumbers := make([][]uint32, len(segments))
	for i, s := range segments {
		newFileNumbers := slices.Repeat([]uint32{droppedRow}, len(s.files))
		for j, file := range s.files {
			if keep(file.id) {
				newFileNumbers[j] = uint32(len(files))
				files = append(files, file)
			}
		}
		newPackNumbers[i] = slices.Repeat([]uint32{droppedRow}, len(s.packs))
		for j, pack := range s.packs {
			pack.file = newFileNumbers[pack.file]
			if pack.file != droppedRow {
				newPackNumbers[i][j] = uint32(len(packs))
				packs = append(packs, pack)
			}
		}
	}
	w := newSegmentWriter(out, files, packs)
	err := scanSegments(segments, func(segment, _ int, r *record) error {
		pack := newPackNumbers[segment][r.pack()]
		if pack == droppedRow {
			return nil
		}
		r.setPack(pack)
		return w.add(r)
	})
	if err != nil {
		return err
	}
	return w.finish()
}
