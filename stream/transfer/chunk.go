package transfer

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"btrmesh/stream/wire"
)

// A data connection carries a sequence of chunks:
//
//	u64 number, from 0; chunks lost with a connection are resent on another
//	u8  encoding: 0 raw, 1 zstd
//	u32 raw length, 1..maxChunk
//	u32 encoded length, 1..raw length; equal to the raw length for encoding 0
//	u32 CRC32C of the raw bytes
//	payload
//
// All integers are big endian.
const (
	headBytes = 8 + 1 + 4 + 4 + 4
	maxChunk  = 1 << 20
)

// encoding identifies the compression of a chunk's payload.
type encoding uint8

const (
	encodingRaw  encoding = 0
	encodingZstd encoding = 1
)

// header describes the payload that follows it.
type header struct {
	number   uint64
	encoding encoding
	raw      int // bytes
	encoded  int // bytes
	sum      uint32
}

// appendHeader adds h to dst.
func appendHeader(dst []byte, h header) []byte {
	dst = binary.BigEndian.AppendUint64(dst, h.number)
	dst = append(dst, byte(h.encoding))
	dst = binary.BigEndian.AppendUint32(dst, uint32(h.raw))
	dst = binary.BigEndian.AppendUint32(dst, uint32(h.encoded))
	return binary.BigEndian.AppendUint32(dst, h.sum)
}

// parseHeader reads the first headBytes of b. The error wraps wire.ErrBadStream.
func parseHeader(b []byte) (header, error) {
	if len(b) < headBytes {
		return header{}, fmt.Errorf("chunk header of %d bytes: %w", len(b), wire.ErrBadStream)
	}
	raw, encoded := binary.BigEndian.Uint32(b[9:]), binary.BigEndian.Uint32(b[13:])
	kind := encoding(b[8])
	switch {
	case kind != encodingRaw && kind != encodingZstd:
		return header{}, fmt.Errorf("chunk encoding %d: %w", kind, wire.ErrBadStream)
	case raw < 1 || raw > maxChunk:
		return header{}, fmt.Errorf("chunk of %d bytes: %w", raw, wire.ErrBadStream)
	case encoded < 1 || encoded > raw || kind == encodingRaw && encoded != raw:
		return header{}, fmt.Errorf("chunk of %d bytes encoded in %d: %w", raw, encoded, wire.ErrBadStream)
	}
	return header{
		number: binary.BigEndian.Uint64(b), encoding: kind,
		raw: int(raw), encoded: int(encoded), sum: binary.BigEndian.Uint32(b[17:]),
	}, nil
}

// check verifies the length and checksum of raw. The error wraps wire.ErrBadStream.
func (h header) check(raw []byte) error {
	if len(raw) != h.raw {
		return fmt.Errorf("chunk %d of %d bytes decodes to %d: %w", h.number, h.raw, len(raw), wire.ErrBadStream)
	}
	if castagnoli(raw) != h.sum {
		return fmt.Errorf("chunk %d: checksum mismatch: %w", h.number, wire.ErrBadStream)
	}
	return nil
}

// castagnoli returns the CRC32C of b, using hardware support if available. MakeTable caches the table.
func castagnoli(b []byte) uint32 {
	return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))
}
