package delta

import (
	"math/bits"
	"math/rand/v2"
	"slices"
)

const (
	windowSize  = 64       // bytes that determine a hash; older ones have been shifted out
	stride      = 256      // distance between the indexed windows of a base
	segmentSize = 32 << 10 // bytes of a base that are indexed at once

	maxSlotBits = 20                                      // 8 MiB of slots
	maxSegments = stride << maxSlotBits / segmentSize * 2 // by then, most early entries are overwritten

	// An index starts small enough for the CPU's caches. Unrelated files rarely outgrow that.
	initialSlotBits = 16
	initialCapacity = stride << initialSlotBits / 2 // bytes of a base

	tagBits = 24
	tagMask = 1<<tagBits - 1
)

// gear assigns a fixed random number to each byte value.
var gear = func() (table [256]uint64) {
	source := rand.NewPCG(1, 1)
	for i := range table {
		table[i] = source.Uint64()
	}
	return table
}()

// hash is a rolling hash of the latest windowSize bytes.
type hash uint64

func (h hash) roll(b byte) hash { return h<<1 + hash(gear[b]) }

// tag returns the bits that tell apart the hashes of one slot. It is never zero.
func (h hash) tag() uint64 { return uint64(h)>>(64-maxSlotBits-tagBits)&tagMask | 1 }

func hashOf(window []byte) (h hash) {
	for _, b := range window {
		h = h.roll(b)
	}
	return h
}

// index maps hashes to offsets in the parts of a base that were added to it. New entries overwrite
// old ones, so a table of limited size follows the search through a base of any size.
type index struct {
	slots    []uint64 // offset/stride above a tag; 0 if empty
	slotBits int
	segments map[int64]bool // offsets of the added segments
}

// slotBitsFor returns the size of a table for a whole base.
func slotBitsFor(baseSize int64) int { return min(bits.Len64(uint64(baseSize/stride))+1, maxSlotBits) }

// reset empties the index for another base.
func (x *index) reset(baseSize int64) { x.resize(min(slotBitsFor(baseSize), initialSlotBits)) }

// resize replaces the table with an empty one. Segments are added again when the search needs them.
func (x *index) resize(slotBits int) {
	x.slotBits = slotBits
	x.slots = slices.Grow(x.slots[:0], 1<<x.slotBits)[:1<<x.slotBits]
	clear(x.slots)
	x.segments = map[int64]bool{}
}

// add indexes the segments of base that overlap the range [from, to).
func (x *index) add(base *baseReader, from, to int64) {
	needed := max(int64(len(x.segments))*segmentSize, to-from)
	if full := slotBitsFor(base.Size()); x.slotBits < full && needed > initialCapacity {
		x.resize(full)
	}
	if len(x.segments) > maxSegments {
		clear(x.segments)
	}
	for at := max(from, 0) / segmentSize * segmentSize; at < min(to, base.Size()); at += segmentSize {
		if x.segments[at] {
			continue
		}
		x.segments[at] = true
		data := base.read(at, segmentSize)
		for i := 0; i+windowSize <= len(data); i += stride {
			h := hashOf(data[i : i+windowSize])
			*x.slot(h) = uint64(at+int64(i))/stride<<tagBits | h.tag()
		}
	}
}

// lookup returns the offset of a window that probably has the hash h.
func (x *index) lookup(h hash) (offset int64, ok bool) {
	entry := *x.slot(h)
	return int64(entry>>tagBits) * stride, entry&tagMask == h.tag()
}

func (x *index) remove(h hash) { *x.slot(h) = 0 }

func (x *index) slot(h hash) *uint64 { return &x.slots[h>>(64-x.slotBits)] }
