package btrfs

import (
	"encoding/hex"
	"fmt"
	"strings"
)

// UUID identifies a file system or a subvolume. The zero value means none.
type UUID [16]byte

// ParseUUID parses the format produced by [UUID.String]. It also accepts upper case.
func ParseUUID(s string) (UUID, error) {
	digits, err := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	if err != nil || len(digits) != len(UUID{}) || UUID(digits).String() != strings.ToLower(s) {
		return UUID{}, fmt.Errorf("%.40q is not a valid UUID", s)
	}
	return UUID(digits), nil
}

// String returns u in lower case as 8-4-4-4-12.
func (u UUID) String() string {
	digits := hex.EncodeToString(u[:])
	return digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:]
}

// IsZero reports whether u is the zero UUID.
func (u UUID) IsZero() bool { return u == UUID{} }

// MarshalText encodes u like String, except that the zero UUID is empty.
func (u UUID) MarshalText() ([]byte, error) {
	if u.IsZero() {
		return []byte{}, nil
	}
	return []byte(u.String()), nil
}

// UnmarshalText decodes the output of MarshalText.
func (u *UUID) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*u = UUID{}
		return nil
	}
	v, err := ParseUUID(string(text))
	if err != nil {
		return err
	}
	*u = v
	return nil
}

// MarshalBinary returns the 16 bytes of u.
func (u UUID) MarshalBinary() ([]byte, error) { return u[:], nil }

// UnmarshalBinary copies 16 bytes into u.
func (u *UUID) UnmarshalBinary(b []byte) error {
	if len(b) != len(u) {
		return fmt.Errorf("decode uuid: want %d bytes, have %d", len(u), len(b))
	}
	copy(u[:], b)
	return nil
}
