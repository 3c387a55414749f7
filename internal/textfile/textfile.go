// Package textfile decodes the text files that owners supply or view.
package textfile

import (
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode returns the text of a file in UTF-8, or in UTF-16 with a byte order mark. The result is valid UTF-8 without
// that mark. Bytes of other encodings become U+FFFD, so a caller that needs exact values must refuse that character.
func Decode(content []byte) string {
	// BOMOverride leaves the bytes after a UTF-8 mark unchecked, so the UTF-8 decoder follows it.
	decoder := transform.Chain(unicode.BOMOverride(transform.Nop), unicode.UTF8.NewDecoder())
	text, _, _ := transform.Bytes(decoder, content) // these decoders replace invalid input instead of failing
	return string(text)
}
