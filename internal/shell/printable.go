package shell

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

const escapeLength = len(`\xff`)

// EscapePath converts a file name to printable UTF-8 without loss. It writes \xNN for each byte that is invalid
// or belongs to a control character, and for a backslash that would otherwise start such an escape.
func EscapePath(raw string) string {
	var b strings.Builder
	for raw != "" {
		r, size := utf8.DecodeRuneInString(raw)
		_, ambiguous := leadingEscape(raw)
		if ambiguous || IsControl(r) || r == utf8.RuneError && size == 1 {
			for i := range size {
				fmt.Fprintf(&b, `\x%02x`, raw[i])
			}
		} else {
			b.WriteString(raw[:size])
		}
		raw = raw[size:]
	}
	return b.String()
}

// UnescapePath reverses EscapePath. It leaves all other text unchanged.
func UnescapePath(text string) string {
	var b strings.Builder
	for text != "" {
		if c, ok := leadingEscape(text); ok {
			b.WriteByte(c)
			text = text[escapeLength:]
		} else {
			b.WriteByte(text[0])
			text = text[1:]
		}
	}
	return b.String()
}

// leadingEscape decodes the escape at the start of s. Printable ASCII other than the backslash has no escape,
// so an escape never hides a slash or a dot.
func leadingEscape(s string) (byte, bool) {
	if len(s) < escapeLength || !strings.HasPrefix(s, `\x`) {
		return 0, false
	}
	c, err := strconv.ParseUint(s[2:escapeLength], 16, 8)
	return byte(c), err == nil && (c < ' ' || c > '~' || c == '\\')
}

// Plain replaces control characters with spaces, so that untrusted text cannot inject escape sequences or
// lines.
func Plain(s string) string {
	return strings.Map(func(r rune) rune {
		if IsControl(r) {
			return ' '
		}
		return r
	}, s)
}
