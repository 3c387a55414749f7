package repo

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"btrmesh/vault/format"
)

// A segment is the content of some index files, sorted by blob:
//
//	blocks   up to blockRecords records, and a checksum
//	tables   the index files, the packs, and the first eight bytes of each block
//	trailer  three counts, a salt, and the checksum of tables and trailer
//
// A lookup reads and verifies one block, so opening a segment does not read its records. Unlike a memory map, a read
// reports a failing disk as an error.
const (
	idSize       = len(format.ID{})
	keySize      = idSize + 1 // the ID and the type
	recordSize   = keySize + 4*4
	blockRecords = 32
	checksumSize = 4
	blockSize    = blockRecords*recordSize + checksumSize
	fileRowSize  = idSize + 8
	packRowSize  = idSize + 8 + 4 + 4
	fenceSize    = 8
	trailerSize  = 4*4 + checksumSize

	maxResidentSegment = 256 << 10 // a smaller segment is kept in memory
)

var (
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
	blockBuffers = sync.Pool{New: func() any { return new([blockSize]byte) }}
	byteOrder    = binary.BigEndian
)

// record is an index entry and the number of its packRow.
type record [recordSize]byte

func newRecord(e format.Entry, pack uint32) record {
	var r record
	copy(r[:], e.ID[:])
	r[idSize] = byte(e.Type)
	r.setPack(pack)
	byteOrder.PutUint32(r[keySize+4:], e.Offset)
	byteOrder.PutUint32(r[keySize+8:], e.Length)
	byteOrder.PutUint32(r[keySize+12:], e.UncompressedLength)
	return r
}

func (r *record) key() []byte         { return r[:keySize] }
func (r *record) fence() uint64       { return byteOrder.Uint64(r[:]) }
func (r *record) pack() uint32        { return byteOrder.Uint32(r[keySize:]) }
func (r *record) setPack(pack uint32) { byteOrder.PutUint32(r[keySize:], pack) }

func (r *record) entry() format.Entry {
	return format.Entry{
		ID:                 format.ID(r[:idSize]),
		Type:               format.BlobType(r[idSize]),
		Offset:             byteOrder.Uint32(r[keySize+4:]),
		Length:             byteOrder.Uint32(r[keySize+8:]),
		UncompressedLength: byteOrder.Uint32(r[keySize+12:]),
	}
}

// fileRow describes an index file.
type fileRow struct {
	id   format.ID
	size int64
}

// packRow describes a pack as one index file lists it. A pack that two files list has two rows.
type packRow struct {
	id    format.ID
	size  int64
	blobs uint32
	file  uint32 // the number of the fileRow
}

// segment is immutable, and safe for concurrent use.
type segment struct {
	files   []fileRow
	packs   []packRow
	fences  []uint64
	records int
	salt    uint32
	source  io.ReaderAt
	name    string // in the cache; empty if the cache did not take the segment
	views   atomic.Int32
}

// weight is proportional to the cost of rewriting the segment.
func (s *segment) weight() int { return s.records + len(s.packs) + len(s.files) }

func (s *segment) close() {
	if file, ok := s.source.(*os.File); ok {
		_ = file.Close() // nothing is left to flush
	}
}

func blockCount(records int) int { return (records + blockRecords - 1) / blockRecords }

func blocksSize(records int) int { return records*recordSize + blockCount(records)*checksumSize }

func (s *segment) checksum(block int, records []byte) uint32 {
	return crc32.Update(s.salt+uint32(block), castagnoli, records)
}

// readBlocks reads as many blocks as buf holds, from first on, and returns their records without the checksums.
func (s *segment) readBlocks(first int, buf []byte) ([]byte, error) {
	buf = buf[:min(len(buf), blocksSize(s.records)-first*blockSize)]
	if _, err := s.source.ReadAt(buf, int64(first)*int64(blockSize)); err != nil {
		return nil, fmt.Errorf("%w: %w", errCacheDamaged, err)
	}
	records := buf[:0]
	number := first
	for block := range slices.Chunk(buf, blockSize) {
		end := len(block) - checksumSize
		if s.checksum(number, block[:end]) != byteOrder.Uint32(block[end:]) {
			return nil, errCacheDamaged
		}
		records = append(records, block[:end]...)
		number++
	}
	return records, nil
}

// find visits the records that have the key of wanted.
func (s *segment) find(wanted *record, visit func(number int, r *record)) error {
	buf, _ := blockBuffers.Get().(*[blockSize]byte)
	defer blockBuffers.Put(buf)
	next, _ := slices.BinarySearch(s.fences, wanted.fence())
	for block := max(next-1, 0); block < len(s.fences) && s.fences[block] <= wanted.fence(); block++ {
		records, err := s.readBlocks(block, buf[:])
		if err != nil {
			return err
		}
		for i := range len(records) / recordSize {
			r := (*record)(records[i*recordSize:])
			if r.fence() == wanted.fence() && bytes.Equal(r.key(), wanted.key()) {
				visit(block*blockRecords+i, r)
			}
		}
	}
	return nil
}

// at returns the record with the given number.
func (s *segment) at(number int) (*record, error) {
	records, err := s.readBlocks(number/blockRecords, make([]byte, blockSize))
	if err != nil {
		return nil, err
	}
	return (*record)(records[number%blockRecords*recordSize:]), nil
}

func (s *segment) encodeTables() []byte {
	var b []byte
	for _, file := range s.files {
		b = append(b, file.id[:]...)
		b = byteOrder.AppendUint64(b, uint64(file.size))
	}
	for _, pack := range s.packs {
		b = append(b, pack.id[:]...)
		b = byteOrder.AppendUint64(b, uint64(pack.size))
		b = byteOrder.AppendUint32(b, pack.blobs)
		b = byteOrder.AppendUint32(b, pack.file)
	}
	for _, fence := range s.fences {
		b = byteOrder.AppendUint64(b, fence)
	}
	for _, field := range []uint32{uint32(len(s.files)), uint32(len(s.packs)), uint32(s.records), s.salt} {
		b = byteOrder.AppendUint32(b, field)
	}
	return byteOrder.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeSegment reads the tables of a segment of size bytes.
func decodeSegment(source io.ReaderAt, size int64) (*segment, error) {
	var trailer [trailerSize]byte
	if _, err := source.ReadAt(trailer[:], size-trailerSize); err != nil {
		return nil, errCacheDamaged
	}
	files := int64(byteOrder.Uint32(trailer[0:]))
	packs := int64(byteOrder.Uint32(trailer[4:]))
	s := &segment{records: int(byteOrder.Uint32(trailer[8:])), salt: byteOrder.Uint32(trailer[12:]), source: source}
	start := int64(blocksSize(s.records))
	if start+files*int64(fileRowSize)+packs*int64(packRowSize)+int64(blockCount(s.records))*fenceSize+trailerSize != size {
		return nil, errCacheDamaged
	}
	b := make([]byte, size-start-checksumSize)
	if _, err := source.ReadAt(b, start); err != nil || crc32.Checksum(b, castagnoli) != byteOrder.Uint32(trailer[16:]) {
		return nil, errCacheDamaged
	}
	s.files = make([]fileRow, files)
	for i := range s.files {
		s.files[i] = fileRow{id: format.ID(b), size: int64(byteOrder.Uint64(b[idSize:]))}
		b = b[fileRowSize:]
	}
	s.packs = make([]packRow, packs)
	for i := range s.packs {
		s.packs[i] = packRow{
			id:    format.ID(b),
			size:  int64(byteOrder.Uint64(b[idSize:])),
			blobs: byteOrder.Uint32(b[idSize+8:]),
			file:  byteOrder.Uint32(b[idSize+12:]),
		}
		b = b[packRowSize:]
	}
	s.fences = make([]uint64, blockCount(s.records))
	for i := range s.fences {
		s.fences[i] = byteOrder.Uint64(b[i*fenceSize:])
	}
	return s, nil
}

// openSegment opens a segment in the cache.
func openSegment(local cache, name string) (*segment, error) {
	var source io.ReaderAt
	var size int64
	if content := local.read(name, maxResidentSegment); content != nil {
		source = bytes.NewReader(content)
		size = int64(len(content))
	} else {
		file, err := local.open(name, os.O_RDONLY)
		if err != nil {
			return nil, err
		}
		source = file
		size, _ = file.Seek(0, io.SeekEnd) // decodeSegment rejects a wrong size
	}
	s, err := decodeSegment(source, size)
	if err != nil {
		(&segment{source: source}).close()
		return nil, err
	}
	s.name = name
	return s, nil
}
