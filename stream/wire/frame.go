package wire

import (
	"encoding/binary"
	"fmt"
	"io"
)

// A frame on a bidirectional stream:
//
//	u32 length, big endian, 1..maxFrame, counting type and body
//	u8  type
//	CBOR
const (
	frameHead = 5
	maxFrame  = 64 << 10 // bytes counted by the length field
)

// frameType names the message in a frame.
type frameType uint8

// Frame types.
const (
	typeHello      frameType = 1
	typeOffer      frameType = 2
	TypeHave       frameType = 3
	TypeBegin      frameType = 4
	TypeProgress   frameType = 5
	TypeEnd        frameType = 6
	TypeCommitted  frameType = 7
	TypeRefused    frameType = 8
	TypeAbort      frameType = 9
	TypePins       frameType = 10
	TypeMorePins   frameType = 11
	typeQuery      frameType = 16
	typeAnswer     frameType = 17
	typeDigestOf   frameType = 18
	typeDigests    frameType = 19
	typeFileData   frameType = 20
	typeFileCredit frameType = 21
	typeJoin       frameType = 32
	typeJoined     frameType = 33
	typeStored     frameType = 34
	typeConfirmed  frameType = 35
	typeRecords    frameType = 49
)

// Frame is a frame read from a stream. It owns its body.
type Frame struct {
	Kind frameType
	body []byte
}

// Size returns the encoded size of f in bytes.
func (f Frame) Size() int { return frameHead + len(f.body) }

// AppendFrame adds the frame of m to dst. It fails only if m is too large.
func AppendFrame(dst []byte, m Message) ([]byte, error) {
	body, err := encode(m)
	if err != nil {
		return dst, fmt.Errorf("encode %T: %w", m, err)
	}
	if len(body)+1 > maxFrame {
		return dst, fmt.Errorf("encode %T: %d bytes exceed a frame", m, len(body))
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(body)+1))
	return append(append(dst, byte(m.frameType())), body...), nil
}

// ReadFrame reads one frame. io.EOF means a clean end between frames;
// ErrBadStream is wrapped when the length is out of range.
func ReadFrame(r io.Reader) (Frame, error) {
	var head [frameHead]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return Frame{}, err
	}
	n := binary.BigEndian.Uint32(head[:4])
	if n < 1 || n > maxFrame {
		return Frame{}, fmt.Errorf("frame of %d bytes: %w", n, ErrBadStream)
	}
	body := make([]byte, n-1)
	if _, err := io.ReadFull(r, body); err != nil {
		return Frame{}, NoEOF(err)
	}
	return Frame{Kind: frameType(head[4]), body: body}, nil
}

// Expect reads one frame that must carry a T; a refusal in its place is
// returned as *Refusal.
func Expect[T Message](r io.Reader) (T, error) {
	var zero T
	f, err := ReadFrame(r)
	if err != nil {
		return zero, NoEOF(err)
	}
	return Parse[T](f)
}

// Parse decodes f as a T; a refusal in its place is returned as *Refusal.
func Parse[T Message](f Frame) (T, error) {
	var m T
	if f.Kind == TypeRefused && m.frameType() != TypeRefused {
		r, err := Parse[Refusal](f)
		if err != nil {
			return m, err
		}
		return m, &r
	}
	if f.Kind != m.frameType() {
		return m, fmt.Errorf("got frame type %d, want %d: %w", f.Kind, m.frameType(), ErrBadStream)
	}
	if err := decode(f.body, &m); err != nil {
		return m, fmt.Errorf("decode %T: %w: %w", m, ErrBadStream, err)
	}
	if err := m.Check(); err != nil {
		return m, fmt.Errorf("check %T: %w: %w", m, ErrBadStream, err)
	}
	return m, nil
}

// NoEOF converts io.EOF to io.ErrUnexpectedEOF.
func NoEOF(err error) error {
	if err == io.EOF { //nolint:errorlint // Read returns io.EOF itself
		return io.ErrUnexpectedEOF
	}
	return err
}
