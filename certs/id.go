package certs

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
)

// ID permanently identifies an appliance. It is
// SHA-256("btrmesh/appliance/v1\0" ‖ Ed25519 public key).
// The zero ID means no appliance; no key hashes to it. IDs can be compared with ==.
type ID [32]byte

const (
	idDigits     = 52 // 256 bits in base32, padded with four zero bits
	idTextLen    = idDigits + 2
	idShift      = 14   // bits taken by the padding and two check digits
	idPrime      = 1021 // the largest prime below 32*32
	shortTextLen = 7
)

// IDOf returns the ID of the appliance with the given public key.
func IDOf(key ed25519.PublicKey) ID {
	h := sha256.New()
	h.Write([]byte("btrmesh/appliance/v1\x00"))
	h.Write(key)
	return ID(h.Sum(nil))
}

// ParseID parses the output of [ID.String]. It ignores case and accepts O for 0 and I
// or L for 1, but no other variation. It detects any single mistyped character and any
// swap of two characters.
func ParseID(text string) (ID, error) {
	digits, err := normalize(text, idTextLen, "")
	if err != nil {
		return ID{}, fmt.Errorf("parse appliance ID: %w", err)
	}
	var id ID
	if _, err := crockford.Decode(id[:], []byte(digits[:idDigits])); err != nil {
		return ID{}, fmt.Errorf("parse appliance ID: %w", err)
	}
	if id.String() != digits {
		return ID{}, fmt.Errorf("parse appliance ID: %w", errMistyped)
	}
	return id, nil
}

// String returns 54 characters: the ID in Crockford's base32 and two check digits. The
// check digits make the whole text, read as a base-32 number, equal 1 modulo 1021.
func (id ID) String() string {
	c := checksum(id[:], idShift, idPrime)
	return crockford.EncodeToString(id[:]) + string([]byte{alphabet[c>>5], alphabet[c&31]})
}

// Short returns the first 7 characters (35 bits) of [ID.String]. This is enough to tell
// appliances apart on screen, but not to authenticate them.
func (id ID) Short() string { return id.String()[:shortTextLen] }

// IsZero reports whether id is the zero ID.
func (id ID) IsZero() bool { return id == ID{} }

// Compare orders IDs bytewise. Their string forms sort in the same order.
func (id ID) Compare(other ID) int { return bytes.Compare(id[:], other[:]) }

// Prefix returns the part of the ID an invite carries.
func (id ID) Prefix() [16]byte { return [16]byte(id[:16]) }

// MarshalText implements [encoding.TextMarshaler] with the text of [ID.String].
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler] with [ParseID].
func (id *ID) UnmarshalText(text []byte) error {
	parsed, err := ParseID(string(text))
	if err != nil {
		return err
	}
	*id = parsed
	return nil
}

// MarshalBinary implements [encoding.BinaryMarshaler]. It returns the 32 bytes.
func (id ID) MarshalBinary() ([]byte, error) { return bytes.Clone(id[:]), nil }

// UnmarshalBinary implements [encoding.BinaryUnmarshaler]. It requires exactly 32 bytes.
func (id *ID) UnmarshalBinary(b []byte) error {
	if len(b) != len(id) {
		return fmt.Errorf("unmarshal appliance ID: %d bytes instead of %d", len(b), len(id))
	}
	*id = ID(b)
	return nil
}

// FormatPrefix returns the 26 characters that stand for the prefix of an ID. They begin with its short form.
func FormatPrefix(prefix [16]byte) string { return crockford.EncodeToString(prefix[:]) }

// ParsePrefix parses the output of [FormatPrefix], with the tolerance of [ParseID].
func ParsePrefix(text string) (prefix [16]byte, err error) {
	digits, err := normalize(text, crockford.EncodedLen(len(prefix)), "")
	if err == nil {
		_, err = crockford.Decode(prefix[:], []byte(digits))
	}
	if err != nil {
		return [16]byte{}, fmt.Errorf("parse appliance ID: %w", err)
	}
	return prefix, nil
}
