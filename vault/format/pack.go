package format

import (
	"encoding/binary"
	"fmt"
	"math"
)

const (
	// MaxPackSize is the largest pack, in bytes.
	MaxPackSize = math.MaxUint32
	// TrailerSize is the size of the field that ends a pack and gives the length of its header.
	TrailerSize = 4
	// EmptyPackSize is the size of a pack without the blobs and their header entries.
	EmptyPackSize = Overhead + TrailerSize

	maxHeaderSize  = 17 << 20 // restic stops at 16 MiB
	plainEntrySize = 1 + 4 + len(ID{})
	compressedFlag = 0b10
)

// PackedSize returns the number of bytes that the blob and its header entry add to a pack.
func (e Entry) PackedSize() int64 {
	return int64(e.Length) + int64(headerEntrySize(e.UncompressedLength != 0))
}

func headerEntrySize(compressed bool) int {
	if compressed {
		return plainEntrySize + 4
	}
	return plainEntrySize
}

// FinishPack appends the header and the trailer to body, which holds the blobs in the order of entries.
func FinishPack(key *Key, body []byte, entries []Entry) []byte {
	header := make([]byte, 0, len(entries)*headerEntrySize(true))
	for _, e := range entries {
		kind := byte(e.Type)
		if e.UncompressedLength != 0 {
			kind |= compressedFlag
		}
		header = append(header, kind)
		header = binary.LittleEndian.AppendUint32(header, e.Length)
		if e.UncompressedLength != 0 {
			header = binary.LittleEndian.AppendUint32(header, e.UncompressedLength)
		}
		header = append(header, e.ID[:]...)
	}
	return binary.LittleEndian.AppendUint32(key.Seal(body, header), uint32(len(header)+Overhead))
}

// HeaderRange returns the position of the encrypted header in a pack of packSize bytes.
func HeaderRange(trailer [TrailerSize]byte, packSize int64) (offset int64, length int, err error) {
	size := int64(binary.LittleEndian.Uint32(trailer[:]))
	if size < Overhead || size > maxHeaderSize || size > packSize-TrailerSize || packSize > MaxPackSize {
		return 0, 0, fmt.Errorf("%w: the pack's header has an impossible length", ErrMalformed)
	}
	return packSize - TrailerSize - size, int(size), nil
}

// DecodeHeader decodes the header that starts at offset in its pack. It overwrites sealed.
func DecodeHeader(key *Key, sealed []byte, offset int64) ([]Entry, error) {
	header, err := key.Open(sealed)
	if err != nil {
		return nil, err
	}
	entries := make([]Entry, 0, len(header)/plainEntrySize)
	var end int64
	for len(header) > 0 {
		kind := header[0]
		compressed := kind&compressedFlag != 0
		size := headerEntrySize(compressed)
		if kind > compressedFlag|byte(TreeBlob) || len(header) < size {
			return nil, fmt.Errorf("%w: the pack's header has an invalid entry", ErrMalformed)
		}
		e := Entry{
			ID:     ID(header[size-len(ID{}) : size]),
			Type:   BlobType(kind &^ compressedFlag),
			Offset: uint32(end),
			Length: binary.LittleEndian.Uint32(header[1:]),
		}
		if compressed {
			e.UncompressedLength = binary.LittleEndian.Uint32(header[5:])
		}
		if err := e.validate(); err != nil {
			return nil, err
		}
		entries = append(entries, e)
		end = e.End()
		header = header[size:]
	}
	if end != offset {
		return nil, fmt.Errorf("%w: the pack's header does not match its size", ErrMalformed)
	}
	return entries, nil
}
