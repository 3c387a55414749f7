package recoverykey

import (
	"cmp"
	"crypto/subtle"
	"regexp"
	"slices"
	"strings"
)

// passwordPrefix marks a stored password, so that a damaged recovery key is not taken for one.
const passwordPrefix = "password:"

// sheetLine finds the key on a recovery sheet, also after a form has joined its lines.
var sheetLine = regexp.MustCompile(`(?s:RECOVERY SHEET.*?)Recovery key\s+(?:((?:\w{4}\p{Pd}){7}\w{4})|(.+))`)

// IsSheet reports whether text is a recovery sheet, at least up to its key.
func IsSheet(text string) bool { return sheetLine.MatchString(text) }

// Typed accepts anything that may open an existing repository: a key as for Parse, a whole recovery sheet, or a password.
// Only the repository can tell which of the Readings is meant. Blank text yields the zero value.
func Typed(text string) Key {
	if found := sheetLine.FindStringSubmatch(text); found != nil {
		text = found[1] + found[2]
	}
	text = strings.TrimRight(text, "\r\n")
	key, err := Parse(text)
	if err != nil {
		key.text = strings.TrimSpace(text)
	}
	if !key.IsZero() && key.text != text {
		key.typed = text
	}
	return key
}

// Readings returns the passwords that k may stand for, the likeliest first. A password can look like a recovery key.
func (k Key) Readings() []Key {
	typed := cmp.Or(k.typed, k.text)
	return slices.Compact([]Key{{text: k.text}, {text: strings.TrimSpace(typed)}, {text: typed}})
}

// Matches reports whether one of the Readings of k is other.
func (k Key) Matches(other Key) bool {
	return slices.ContainsFunc(k.Readings(), func(reading Key) bool {
		return subtle.ConstantTimeCompare([]byte(reading.text), []byte(other.text)) == 1
	})
}

// CheckShape says why k is no recovery key, or returns nil.
func (k Key) CheckShape() error {
	_, err := Parse(k.text)
	return err
}

// Encode returns the content of a file that stores k.
func (k Key) Encode() []byte {
	if parsed, err := Parse(k.text); err != nil || parsed.text != k.text {
		return []byte(passwordPrefix + k.text + "\n")
	}
	return []byte(k.text + "\n")
}

// Decode is the inverse of Encode.
func Decode(content []byte) (Key, error) {
	if password, found := strings.CutPrefix(string(content), passwordPrefix); found {
		return Key{text: strings.TrimSuffix(password, "\n")}, nil
	}
	return Parse(string(content))
}
