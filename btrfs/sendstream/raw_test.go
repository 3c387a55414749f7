package sendstream

import (
	"encoding/binary"
	"io"
)

// RawAttr is an attribute with an already encoded value.
type RawAttr struct {
	Attr  Attr
	Value []byte // the length field is truncated to 16 bits; AttrData has none in version 2
}

// RawCommand is a possibly invalid command for testing readers.
type RawCommand struct {
	Type   Type
	Attrs  []RawAttr
	CRCXor uint32 // bits to flip in the checksum
}

// AppendRaw appends c without validating it.
func (e *Encoder) AppendRaw(c RawCommand) {
	start := e.begin(c.Type)
	for _, a := range c.Attrs {
		e.buf = binary.LittleEndian.AppendUint16(e.buf, uint16(a.Attr))
		if !e.withoutLength(a.Attr) {
			e.buf = binary.LittleEndian.AppendUint16(e.buf, uint16(len(a.Value)))
		}
		e.buf = append(e.buf, a.Value...)
	}
	e.finish(start)
	crc := e.buf[start+6:]
	binary.LittleEndian.PutUint32(crc, binary.LittleEndian.Uint32(crc)^c.CRCXor)
}

// Copy calls CopyFrom with the zero Position.
func Copy(dst io.Writer, src io.Reader, l Limits) (Stats, error) {
	return CopyFrom(dst, src, l, Position{})
}
