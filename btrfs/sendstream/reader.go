package sendstream

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// magic begins every stream.
const magic = "btrfs-stream\x00"

// maxVersion is the newest stream version that this package fully supports.
const maxVersion = 2

// Sizes in bytes.
const (
	headerSize        = 17 // magic and version
	commandHeaderSize = 10

	// maxCommandV1 is BTRFS_SEND_BUF_SIZE_V1. Version 2 specifies no limit; kernels use
	// 144 KiB, or 192 KiB with 64 KiB pages.
	maxCommandV1 = 64 << 10
	maxCommandV2 = 256 << 10

	bufferSize = 2 * maxCommandV2 // reduces copying when the buffer is refilled
)

// Rules for stream framing and command order.
const (
	ruleMagic     = "not a btrfs send stream"
	ruleVersion   = "unsupported stream version"
	ruleLength    = "command too long"
	ruleSpace     = "stream takes more space than agreed"
	ruleCRC       = "checksum mismatch"
	ruleFirst     = "stream does not begin with subvol or snapshot"
	ruleSecond    = "second subvolume in one stream"
	ruleTruncated = "stream ends early"
	ruleAfterEnd  = "bytes after the end command"
)

// Limits holds the limits and hooks of a Reader. The zero value enforces only the
// limits of the format.
type Limits struct {
	MaxSpace int64 // maximum estimated disk space for the commands read, in bytes; 0 means no limit

	// Watch, if not nil, is called with each valid command before Next returns it.
	Watch func(*Command)

	// BeforeEnd, if not nil, supplies commands to insert before the end command. It is
	// called repeatedly until it returns nil.
	BeforeEnd func() (*Command, error)

	// Rewrite, if not nil, is called by [CopyFrom] with each command that it would write. CopyFrom
	// writes the commands passed to emit instead. Rewrite must not modify c. It may replace data
	// commands, but must emit all others, or positions would depend on it.
	Rewrite func(c *Command, emit func(*Command) error) error
}

// Reader decodes and validates a send stream. It uses a fixed 512 KiB buffer regardless
// of the input and does not allocate per command. It is not safe for concurrent use.
type Reader struct {
	in       *bufio.Reader
	injected []byte // encoded command from BeforeEnd, read before further input
	raw      []byte // encoding of the last command
	limits   Limits
	version  uint32
	start    int64 // where the first command begins
	offset   int64
	space    int64 // bytes charged against Limits.MaxSpace
	begun    bool  // subvol or snapshot was read
	ended    bool  // end was read
	err      error
}

// NewReader returns a Reader that reads from r. It buffers its input and may read
// beyond the last command returned by Next.
func NewReader(r io.Reader, l Limits) *Reader {
	return &Reader{in: bufio.NewReaderSize(r, bufferSize), limits: l, start: headerSize}
}

// NewContinuation returns a Reader for a resumed stream, as written by [CopyFrom]: a
// header followed by the commands after from, with no subvol or snapshot command. All
// other rules apply. Offsets are relative to the start of the original stream, but
// Limits.MaxSpace covers only the continuation. If from is zero, NewContinuation is
// equivalent to [NewReader].
func NewContinuation(r io.Reader, l Limits, from Position) *Reader {
	rd := NewReader(r, l)
	rd.begun = !from.IsZero()
	rd.start = max(headerSize, from.Bytes)
	return rd
}

// Version returns the stream version, or 0 before the first call to Next.
func (r *Reader) Version() uint32 { return r.version }

// Offset returns the stream offset of the end of the last command returned by Next.
func (r *Reader) Offset() int64 { return r.offset }

// Next reads the next command into c, invalidating the slices of the previous command.
// It returns the end command like any other. The following call returns io.EOF if the
// input ends there; EOF at any other point is an error.
//
// An invalid stream yields an *[Error], which matches [ErrInvalid]. Read errors are
// wrapped and do not match it. After an error, every call returns the same error.
func (r *Reader) Next(c *Command) error {
	if r.err == nil {
		*c = Command{Offset: r.offset}
		if err := r.next(c); err != nil {
			r.err = locate(err, c)
		}
	}
	return r.err
}

func (r *Reader) next(c *Command) error {
	if r.ended {
		return r.finish()
	}
	if r.version == 0 {
		if err := r.readHeader(); err != nil {
			return err
		}
		c.Offset = r.offset
	}
	if err := r.readFrame(c); err != nil {
		return err
	}
	if c.Type == CmdEnd && r.limits.BeforeEnd != nil {
		extra, err := r.limits.BeforeEnd()
		if err != nil {
			return err
		}
		if extra != nil {
			e := Encoder{version: r.version}
			if err := e.Append(extra); err != nil {
				return err
			}
			r.injected = e.Bytes()
			return r.next(c)
		}
	}
	if err := r.checkOrder(c.Type); err != nil {
		return err
	}
	if err := c.decode(r.raw[commandHeaderSize:], r.version); err != nil {
		return err
	}
	if err := r.Charge(c.space()); err != nil {
		return err
	}
	r.begun, r.ended = true, c.Type == CmdEnd
	r.offset += int64(c.Size)
	r.discard(c.Size)
	if r.limits.Watch != nil {
		r.limits.Watch(c)
	}
	return nil
}

// locate adds the offset and type of c to err if it is an *Error.
func locate(err error, c *Command) error {
	if e, ok := errors.AsType[*Error](err); ok {
		e.Offset, e.Command = c.Offset, c.Type
	}
	return err
}

// readHeader consumes the header of the stream.
func (r *Reader) readHeader() error {
	h, err := r.peekFull(headerSize)
	if err != nil {
		return err
	}
	if string(h[:len(magic)]) != magic {
		return ruleError(ruleMagic)
	}
	version := binary.LittleEndian.Uint32(h[len(magic):])
	if version < 1 || version > maxVersion {
		return ruleErrorf(ruleVersion, "version %d, expected 1 to %d", version, maxVersion)
	}
	r.version = version
	r.offset = r.start
	r.discard(headerSize)
	return nil
}

// readFrame reads one command into r.raw, checking only its length and checksum.
func (r *Reader) readFrame(c *Command) error {
	h, err := r.peekFull(commandHeaderSize)
	if err != nil {
		return err
	}
	length := binary.LittleEndian.Uint32(h)
	c.Type = Type(binary.LittleEndian.Uint16(h[4:]))
	c.CRC = binary.LittleEndian.Uint32(h[6:])
	if err := r.checkLength(length); err != nil {
		return err
	}
	c.Size = commandHeaderSize + int(length)
	if r.raw, err = r.peekFull(c.Size); err != nil {
		return err
	}
	if commandCRC(r.raw) != c.CRC {
		return ruleError(ruleCRC)
	}
	return nil
}

// checkLength rejects an oversized command before its payload is read.
func (r *Reader) checkLength(length uint32) error {
	limit := maxCommandV2
	if r.version == 1 {
		limit = maxCommandV1
	}
	size := int64(commandHeaderSize) + int64(length)
	if size > int64(limit) {
		return ruleError(ruleLength)
	}
	return nil
}

// Charge counts bytes against Limits.MaxSpace. The error wraps [ErrTooMuch] if they
// would exceed the limit. Call it when applying a command takes more space than the
// command's encoded size.
func (r *Reader) Charge(bytes uint64) error {
	if r.limits.MaxSpace <= 0 {
		return nil
	}
	if bytes > uint64(r.limits.MaxSpace-r.space) {
		return &Error{Rule: ruleSpace, Err: fmt.Errorf("more than %d bytes: %w", r.limits.MaxSpace, ErrTooMuch)}
	}
	r.space += int64(bytes)
	return nil
}

// checkOrder checks that the first command, and no other, is subvol or snapshot.
func (r *Reader) checkOrder(t Type) error {
	begins := t == CmdSubvol || t == CmdSnapshot
	switch {
	case !begins && !r.begun:
		return ruleError(ruleFirst)
	case begins && r.begun:
		return ruleError(ruleSecond)
	}
	return nil
}

// finish checks that nothing follows the end command.
func (r *Reader) finish() error {
	raw, err := r.peek(1)
	if len(raw) > 0 {
		return ruleError(ruleAfterEnd)
	}
	return err
}

// peekFull is like peek but reports EOF as a truncated stream.
func (r *Reader) peekFull(n int) ([]byte, error) {
	raw, err := r.peek(n)
	if err == io.EOF { //nolint:errorlint // peek returns io.EOF unwrapped
		return nil, &Error{Rule: ruleTruncated, Err: io.ErrUnexpectedEOF}
	}
	return raw, err
}

// peek returns the next n bytes without consuming them. If the input ends or fails
// first, it returns the available bytes and an error. Only an unwrapped io.EOF means
// the end of the input. A read error that wraps io.EOF is flattened to text, so that
// callers cannot mistake it for a clean end.
func (r *Reader) peek(n int) ([]byte, error) {
	if len(r.injected) > 0 {
		if n > len(r.injected) {
			return r.injected, io.EOF
		}
		return r.injected[:n], nil
	}
	raw, err := r.in.Peek(n)
	switch {
	case err == nil, err == io.EOF:
		return raw, err
	case errors.Is(err, io.EOF):
		return raw, fmt.Errorf("read send stream: %v", err) //nolint:errorlint // see above
	}
	return raw, fmt.Errorf("read send stream: %w", err)
}

// discard consumes n bytes that peek returned.
func (r *Reader) discard(n int) {
	if len(r.injected) > 0 {
		r.injected = r.injected[n:]
		return
	}
	_, _ = r.in.Discard(n) // cannot fail: the bytes are buffered
}
