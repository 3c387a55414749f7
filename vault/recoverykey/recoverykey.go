// Package recoverykey generates and parses the key of a vault. Its text is the repository's password.
package recoverykey

import (
	"crypto/rand"
	"encoding/base32"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"unicode"
)

const (
	alphabet   = "0123456789ABCDEFGHJKMNPQRSTVWXYZ" // Crockford's base32, which has no characters that look alike
	keyBytes   = 20
	keyDigits  = keyBytes * 8 / 5
	groupSize  = 4
	separator  = "-"
	redacted   = "(recovery key)"
	maxTextLen = 256 // bytes, with any spacing
)

// Key is a recovery key of 160 bits, or another password of a repository. It prints as a placeholder; only Text reveals it.
type Key struct {
	text  string
	typed string // the input of Typed, if it differs from text
}

// New returns a random key.
func New() Key {
	random := make([]byte, keyBytes)
	_, _ = rand.Read(random) // never fails
	return fromDigits([]byte(base32.NewEncoding(alphabet).EncodeToString(random)))
}

// Parse accepts a key as a person may type it: in either case, with any spacing or dashes, and with O for 0, I or L for 1,
// and U for V. An error quotes none of it.
func Parse(text string) (Key, error) {
	if len(text) > maxTextLen {
		return Key{}, fmt.Errorf("a recovery key has %d letters and digits, and this is far longer", keyDigits)
	}
	var digits []byte
	for _, r := range strings.NewReplacer("O", "0", "I", "1", "L", "1", "U", "V").Replace(strings.ToUpper(text)) {
		switch {
		case unicode.In(r, unicode.White_Space, unicode.Dash, unicode.Cf):
		case strings.ContainsRune(alphabet, r):
			digits = append(digits, byte(r))
		default:
			return Key{}, errors.New("a recovery key has only digits, dashes and the letters A to Z")
		}
	}
	if len(digits) != keyDigits {
		return Key{}, fmt.Errorf("a recovery key has %d letters and digits, not %d", keyDigits, len(digits))
	}
	return fromDigits(digits), nil
}

func fromDigits(digits []byte) Key {
	var groups []string
	for group := range slices.Chunk(digits, groupSize) {
		groups = append(groups, string(group))
	}
	return Key{text: strings.Join(groups, separator)}
}

// Text returns the key as it is printed, and as restic expects it.
func (k Key) Text() string { return k.text }

// IsZero reports whether k is the zero value, which is no key.
func (k Key) IsZero() bool { return k.text == "" }

// String returns a placeholder.
func (Key) String() string { return redacted }

// LogValue returns a placeholder.
func (Key) LogValue() slog.Value { return slog.StringValue(redacted) }
