package parse

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// tomlToken matches a TOML string, a comment or one kind of space that TOML does not allow.
var tomlToken = regexp.MustCompile(strings.Join([]string{
	`"""(?s:\\.|[^\\])*?(?:"{3,5}|\\?$)`,
	`'{3}(?s:.)*?(?:'{3,5}|$)`,
	`"(?:\\.|[^"\\\n])*"?`,
	`'[^'\n]*'?`,
	`#.*`,
	`[\x{A0}\x{2000}-\x{200B}\x{202F}\x{3000}\x{FEFF}]`,
}, "|"))

// CleanTOML undoes the effects of editors and of pasting from web pages: byte order marks, UTF-16,
// non-breaking spaces and comments in legacy encodings. It preserves strings and line numbers.
func CleanTOML(content []byte) ([]byte, error) {
	content, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return nil, err
	}
	return tomlToken.ReplaceAllFunc(content, func(match []byte) []byte {
		switch {
		case match[0] == '#':
			return bytes.ToValidUTF8(match, []byte("?"))
		case match[0] >= utf8.RuneSelf:
			return []byte(" ")
		}
		return match
	}), nil
}
