package preview

import (
	"bytes"
	"context"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxTextBytes is how much of a text file is shown.
const MaxTextBytes = 256 << 10

// Text is the start of a text file.
type Text struct {
	Content   string // valid UTF-8, without control characters other than tabs and line feeds
	Truncated bool
}

// ReadText returns the start of a file in UTF-8, UTF-16 with a byte order mark, or Windows-1252. For a binary file, it
// returns ErrFormat.
func ReadText(ctx context.Context, source Source) (Text, error) {
	f, err := open(ctx, source)
	if err != nil {
		return Text{}, err
	}
	defer f.close()
	data, err := io.ReadAll(io.LimitReader(f, MaxTextBytes))
	if err != nil {
		return Text{}, err
	}
	isTruncated := f.SizeBytes > MaxTextBytes
	data, _, err = transform.Bytes(utf.BOMOverride(guessEncoding(data, isTruncated).NewDecoder()), data)
	if err != nil || bytes.IndexByte(data, 0) >= 0 {
		return Text{}, ErrFormat
	}
	content := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))
	return Text{Content: strings.Map(printable, content), Truncated: isTruncated}, nil
}

// guessEncoding chooses the encoding of a text without a byte order mark.
func guessEncoding(data []byte, isTruncated bool) encoding.Encoding {
	for cut := range utf8.UTFMax {
		mayEndHere := cut == 0 || isTruncated
		if mayEndHere && utf8.Valid(data[:len(data)-cut]) {
			return utf.UTF8
		}
	}
	return charmap.Windows1252
}

func printable(r rune) rune {
	if unicode.IsControl(r) && r != '\n' && r != '\t' {
		return unicode.ReplacementChar
	}
	return r
}
