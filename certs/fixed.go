package certs

import "bytes"

// Fixed-length byte strings. Decoding them from CBOR rejects any other length, whereas
// a plain array would be silently truncated or padded.
type (
	key32   [32]byte // an Ed25519 public key
	bytes16 [16]byte
	bytes32 [32]byte
)

// MarshalBinary returns a copy of the bytes.
func (b key32) MarshalBinary() ([]byte, error) { return bytes.Clone(b[:]), nil }

// UnmarshalBinary requires exactly 32 bytes.
func (b *key32) UnmarshalBinary(p []byte) error { return fillBytes("key", b[:], p) }

// MarshalBinary returns a copy of the bytes.
func (b bytes16) MarshalBinary() ([]byte, error) { return bytes.Clone(b[:]), nil }

// UnmarshalBinary requires exactly 16 bytes.
func (b *bytes16) UnmarshalBinary(p []byte) error { return fillBytes("bytes", b[:], p) }

// MarshalBinary returns a copy of the bytes.
func (b bytes32) MarshalBinary() ([]byte, error) { return bytes.Clone(b[:]), nil }

// UnmarshalBinary requires exactly 32 bytes.
func (b *bytes32) UnmarshalBinary(p []byte) error { return fillBytes("bytes", b[:], p) }
