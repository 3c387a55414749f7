package sendstream

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/bits"
)

// Position records how much of a stream has been applied, in a form that remains valid
// when the snapshot is sent again. Metadata commands are the same in every send, so
// they are counted. Data commands may differ, because balance and defragmentation
// change extent boundaries, so only the file and offset are recorded. The zero value is
// the start of the stream. Any other position has Meta >= 1, because a stream starts
// with a metadata command.
type Position struct {
	Meta    uint64 // metadata commands applied
	DataEnd uint64 // file offset reached by data since the last metadata command; 0 if none
	File    uint64 // hash of the path that DataEnd refers to; 0 if none

	// Bytes is the offset in the stream as it was originally sent, including the header.
	// It is used to report progress, never to match streams.
	Bytes int64

	Fingerprint Fingerprint // hash of the applied metadata commands
}

// positionFormat formats a Position as fixed-width, lowercase hexadecimal.
const positionFormat = "%016x-%016x-%016x-%016x-%016x%016x"

// PositionTextLen is the length of the result of [Position.String].
const PositionTextLen = 4*17 + 32

// maxOffset limits parsed byte counts to keep later additions from overflowing.
const maxOffset = 1 << 62

// IsZero reports whether p is the beginning of a stream.
func (p Position) IsZero() bool { return p.Meta == 0 }

// String encodes p in a form that is safe to use in a file name.
func (p Position) String() string {
	return fmt.Sprintf(positionFormat, p.Meta, p.DataEnd, p.File, p.Bytes, p.Fingerprint[0], p.Fingerprint[1])
}

// ParsePosition parses the exact format that [Position.String] produces.
func ParsePosition(s string) (Position, error) {
	var p Position
	_, err := fmt.Sscanf(s, positionFormat, &p.Meta, &p.DataEnd, &p.File, &p.Bytes, &p.Fingerprint[0], &p.Fingerprint[1])
	inRange := p.DataEnd <= maxOffset && p.Bytes >= 0 && p.Bytes <= maxOffset
	if err != nil || p.String() != s || !inRange {
		return Position{}, fmt.Errorf("invalid stream position %.200q", s)
	}
	return p, nil
}

// Fingerprint is a 128-bit FNV-1a hash of command headers, high half first. The
// checksum in each header covers the payload. A fingerprint detects accidental changes,
// such as deduplication on the source, but not a malicious sender. It costs less than
// half as much as SHA-256, and hashing can resume from the value alone.
type Fingerprint [2]uint64

// emptyFingerprint is the offset basis of FNV-1a.
var emptyFingerprint = Fingerprint{0x6c62272e07bb0142, 0x62b821756295c58d}

// with returns the fingerprint extended by c.
func (f Fingerprint) with(c *Command) Fingerprint {
	var h [commandHeaderSize]byte
	binary.LittleEndian.PutUint32(h[:], uint32(c.Size-commandHeaderSize))
	binary.LittleEndian.PutUint16(h[4:], uint16(c.Type))
	binary.LittleEndian.PutUint32(h[6:], c.CRC)
	high, low := f[0], f[1]
	for _, b := range h { // multiply by the FNV prime, 2^88 + 0x13b, modulo 2^128
		low ^= uint64(b)
		carry, product := bits.Mul64(low, 0x13b)
		high, low = high*0x13b+low<<24+carry, product
	}
	return Fingerprint{high, low}
}

// pathHash returns a 64-bit hash that identifies a file by its path.
func pathHash(path []byte) uint64 {
	sum := sha256.Sum256(path)
	return binary.BigEndian.Uint64(sum[:])
}

// Tracker computes the Position of a stream as it is applied. Create one with
// [TrackFrom]. It does not allocate and is not safe for concurrent use.
type Tracker struct {
	at        Position
	unordered bool // data arrived out of order, so DataEnd is not a valid resume point
}

// TrackFrom returns a Tracker that starts at from. The zero Position is the start of the stream.
func TrackFrom(from Position) Tracker {
	if from.IsZero() {
		from = Position{Fingerprint: emptyFingerprint}
	}
	return Tracker{at: from}
}

// Position returns the current position. ok is false if the data since the last
// metadata command spans several files or moves backwards, because a single offset
// cannot describe that. The kernel never sends such data.
func (t *Tracker) Position() (at Position, ok bool) { return t.at, !t.unordered }

// Add advances the position past c, which must come from a Reader. It ignores the end
// command, which a resumed stream must always send again.
func (t *Tracker) Add(c *Command) {
	if c.Type == CmdEnd {
		return
	}
	if _, end, ok := c.DataRange(); ok {
		t.addData(pathHash(c.Path), uint64(end))
	} else {
		t.addMeta(c)
	}
	t.at.Bytes = c.Offset + int64(c.Size)
}

func (t *Tracker) addMeta(c *Command) {
	t.at.Meta++
	t.at.Fingerprint = t.at.Fingerprint.with(c)
	t.at.DataEnd, t.at.File, t.unordered = 0, 0, false
}

// addData records a data command. End offsets must not decrease. This guarantees that
// all of the file's data up to DataEnd has been applied, however a later send splits
// it.
func (t *Tracker) addData(file, end uint64) {
	if t.at.DataEnd != 0 && (file != t.at.File || end < t.at.DataEnd) {
		t.unordered = true
	}
	t.at.File, t.at.DataEnd = file, end
}
