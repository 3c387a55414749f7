package format

import "fmt"

// MaxBlobSize is the largest plaintext of a blob, in bytes. Only the tree of a huge directory comes near it.
const MaxBlobSize = 1 << 30

// BlobType says whether a blob holds file content or a directory.
type BlobType uint8

// The types of blob. The values are those of a pack's header.
const (
	DataBlob BlobType = iota
	TreeBlob
)

// String returns the name of the type in an index file.
func (t BlobType) String() string {
	if t == TreeBlob {
		return "tree"
	}
	return "data"
}

// MarshalText implements encoding.TextMarshaler.
func (t BlobType) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *BlobType) UnmarshalText(text []byte) error {
	switch string(text) {
	case "data":
		*t = DataBlob
	case "tree":
		*t = TreeBlob
	default:
		return fmt.Errorf("%w: unknown blob type", ErrMalformed)
	}
	return nil
}

// Blob identifies a blob. A data blob and a tree blob may have the same ID.
type Blob struct {
	Type BlobType
	ID   ID
}

// String returns the type and the short ID.
func (b Blob) String() string { return b.Type.String() + " blob " + b.ID.Short() }

// Entry describes a blob in a pack.
type Entry struct {
	ID                 ID       `json:"id"`
	Type               BlobType `json:"type"`
	Offset             uint32   `json:"offset"`
	Length             uint32   `json:"length"`                        // as stored, including Overhead
	UncompressedLength uint32   `json:"uncompressed_length,omitempty"` // zero if the blob is not compressed
}

// Blob returns the identity of the blob.
func (e Entry) Blob() Blob { return Blob{Type: e.Type, ID: e.ID} }

// End returns the offset of the first byte after the blob.
func (e Entry) End() int64 { return int64(e.Offset) + int64(e.Length) }

// PlaintextSize returns the length of the decoded blob.
func (e Entry) PlaintextSize() int {
	if e.UncompressedLength != 0 {
		return int(e.UncompressedLength)
	}
	return int(e.Length) - Overhead
}

func (e Entry) validate() error {
	plausible := e.Length >= Overhead && e.Length <= MaxBlobSize+Overhead && e.UncompressedLength <= MaxBlobSize
	if !plausible || e.End() > MaxPackSize {
		return fmt.Errorf("%w: %v has an impossible size or offset", ErrMalformed, e.Blob())
	}
	return nil
}
