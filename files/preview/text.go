package preview

import (
	"context"
	"io"
	"strings"
	"unicode"

	"btrmesh/internal/textfile"
)

// MaxTextBytes is how much of a text file is shown.
const MaxTextBytes = 256 << 10

// Text is the start of a text file.
type Text struct {
	Content   string // valid UTF-8, without control characters other than tabs and line feeds
	Truncated bool
}

// ReadText returns the start of a text file, as package textfile decodes it. For a binary file, it returns ErrFormat.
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
	text := textfile.Decode(data)
	if strings.ContainsRune(text, 0) {
		return Text{}, ErrFormat
	}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	return Text{Content: strings.Map(printable, text), Truncated: f.SizeBytes > MaxTextBytes}, nil
}

func printable(r rune) rune {
	if unicode.IsControl(r) && r != '\n' && r != '\t' {
		return unicode.ReplacementChar
	}
	return r
}
