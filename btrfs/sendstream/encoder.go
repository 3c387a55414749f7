package sendstream

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
)

// Encoder builds a stream in memory. It does not validate values, so it can produce
// streams that a Reader rejects. It is not safe for concurrent use.
type Encoder struct {
	version uint32
	buf     []byte
}

// NewEncoder returns an Encoder whose buffer holds a stream header. The version is not
// validated; versions above 2 use the layout of version 2.
func NewEncoder(version uint32) *Encoder {
	buf := append([]byte(nil), magic...)
	return &Encoder{version: version, buf: binary.LittleEndian.AppendUint32(buf, version)}
}

// Bytes returns the stream since the last Reset. It is valid until the next call
// of another method.
func (e *Encoder) Bytes() []byte { return e.buf }

// Reset empties the buffer but keeps its storage. Later commands continue the same
// stream, without a new header.
func (e *Encoder) Reset() { e.buf = e.buf[:0] }

// Append adds c with the attributes of its type, as the kernel would; Offset, Size
// and CRC are ignored. It fails, and adds nothing, if the type is unknown or a
// value does not fit an attribute's length.
func (e *Encoder) Append(c *Command) error {
	if !c.Type.known() {
		return fmt.Errorf("encode %v: unknown type", c.Type)
	}
	start := e.begin(c.Type)
	if err := e.appendAttrs(c); err != nil {
		e.buf = e.buf[:start]
		return fmt.Errorf("encode %v: %w", c.Type, err)
	}
	e.finish(start)
	return nil
}

func (e *Encoder) appendAttrs(c *Command) error {
	l := &layouts[c.Type]
	allowed := l.allowed(e.version)
	for _, a := range l.attrs {
		if !allowed.has(a) {
			continue
		}
		if err := e.appendAttr(c, a); err != nil {
			return err
		}
	}
	return nil
}

func (e *Encoder) appendAttr(c *Command, a Attr) error {
	e.buf = binary.LittleEndian.AppendUint16(e.buf, uint16(a))
	if e.withoutLength(a) {
		e.buf = c.appendField(e.buf, a)
		return nil
	}
	at := len(e.buf)
	e.buf = c.appendField(append(e.buf, 0, 0), a)
	n := len(e.buf) - at - 2
	if n > math.MaxUint16 {
		return fmt.Errorf("%v of %d bytes does not fit", a, n)
	}
	binary.LittleEndian.PutUint16(e.buf[at:], uint16(n))
	return nil
}

func (e *Encoder) withoutLength(a Attr) bool { return a == AttrData && e.version >= 2 }

// begin appends a command header and returns its offset. The length and checksum are
// left for finish to fill in.
func (e *Encoder) begin(t Type) (start int) {
	start = len(e.buf)
	e.buf = binary.LittleEndian.AppendUint32(e.buf, 0)
	e.buf = binary.LittleEndian.AppendUint16(e.buf, uint16(t))
	e.buf = binary.LittleEndian.AppendUint32(e.buf, 0)
	return start
}

func (e *Encoder) finish(start int) {
	raw := e.buf[start:]
	binary.LittleEndian.PutUint32(raw, uint32(len(raw)-commandHeaderSize))
	binary.LittleEndian.PutUint32(raw[6:], commandCRC(raw))
}

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	zeroCRC    [4]byte // stands in for the checksum field; a local array would escape to the heap
)

// commandCRC returns the checksum of an encoded command, treating its checksum field as
// zero. Unlike hash/crc32, the kernel starts at 0 and does not invert the result, hence
// the two complements.
func commandCRC(raw []byte) uint32 {
	sum := crc32.Update(^uint32(0), castagnoli, raw[:6])
	sum = crc32.Update(sum, castagnoli, zeroCRC[:])
	return ^crc32.Update(sum, castagnoli, raw[commandHeaderSize:])
}
