package wire

import "fmt"

// Fixed-length byte strings. Decoding rejects any other length, whereas a plain array would be
// silently truncated or padded.
type (
	bytes5 [5]byte
	// Bytes16 is a string of exactly 16 bytes.
	Bytes16 [16]byte
	bytes32 [32]byte
)

// MarshalBinary returns the bytes.
func (b bytes5) MarshalBinary() ([]byte, error) { return b[:], nil }

// UnmarshalBinary takes exactly 5 bytes.
func (b *bytes5) UnmarshalBinary(p []byte) error { return fill(b[:], p) }

// MarshalBinary returns the bytes.
func (b Bytes16) MarshalBinary() ([]byte, error) { return b[:], nil }

// UnmarshalBinary takes exactly 16 bytes.
func (b *Bytes16) UnmarshalBinary(p []byte) error { return fill(b[:], p) }

// MarshalBinary returns the bytes.
func (b bytes32) MarshalBinary() ([]byte, error) { return b[:], nil }

// UnmarshalBinary takes exactly 32 bytes.
func (b *bytes32) UnmarshalBinary(p []byte) error { return fill(b[:], p) }

func fill(dst, src []byte) error {
	if len(src) != len(dst) {
		return fmt.Errorf("got %d bytes, want %d", len(src), len(dst))
	}
	copy(dst, src)
	return nil
}
