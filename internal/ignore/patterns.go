package ignore

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"btrmesh/internal/textfile"
)

// Limits. Each snapshot's record has the patterns, and their size bounds the time that matching takes.
const (
	MaxBytes     = 24 << 10 // of all patterns, without comments
	MaxFileBytes = 1 << 20
)

// Patterns is a list of patterns, one per line. It is also a valid pattern file.
type Patterns string

// List returns a new slice with the patterns.
func (p Patterns) List() []string {
	return strings.FieldsFunc(string(p), func(r rune) bool { return r == '\n' })
}

// Parse validates the text of a pattern file. It drops blank lines, comments and surrounding white space.
func Parse(text string) (Patterns, error) {
	var list []string
	size := 0
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		pattern := strings.TrimSpace(line)
		if pattern == "" || strings.HasPrefix(pattern, "#") {
			continue
		}
		size += len(pattern) + 1
		if size > MaxBytes {
			return "", fmt.Errorf("the patterns exceed the limit of %d bytes", MaxBytes)
		}
		if err := check(pattern); err != nil {
			return "", fmt.Errorf("the pattern %.80q %w", pattern, err)
		}
		list = append(list, pattern)
	}
	return Patterns(strings.Join(list, "\n")), nil
}

func check(pattern string) error {
	body := strings.TrimPrefix(pattern, "!")
	switch {
	case strings.ContainsRune(body, utf8.RuneError), strings.ContainsFunc(body, unicode.IsControl):
		return errors.New("is not plain text in UTF-8")
	case path.Clean("/"+body) == "/", slices.Contains(strings.Split(body, "/"), ".."):
		return errors.New("names nothing inside a share")
	}
	for glob := range strings.SplitSeq(body, "/") {
		if _, err := path.Match(glob, ""); err != nil {
			return errors.New(`has an unfinished [ or \`)
		}
	}
	return nil
}

// ReadFile is like Parse for a file in UTF-8, or in UTF-16 with a byte-order mark.
func ReadFile(file io.Reader) (Patterns, error) {
	content, err := io.ReadAll(io.LimitReader(file, MaxFileBytes+1))
	if err != nil {
		return "", err
	}
	if len(content) > MaxFileBytes {
		return "", fmt.Errorf("the file exceeds the limit of %d bytes", MaxFileBytes)
	}
	return Parse(textfile.Decode(content))
}

// Line returns a pattern as the line of a file, where it must not turn into a comment or lose its outer spaces.
func Line(pattern string) string {
	if last, size := utf8.DecodeLastRuneInString(pattern); unicode.IsSpace(last) {
		pattern = pattern[:len(pattern)-size] + "[" + string(last) + "]"
	}
	if strings.HasPrefix(pattern, "#") || strings.HasPrefix(pattern, " ") {
		return `\` + pattern
	}
	return pattern
}

var wildcards = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, "\n", "?", "\r", "?")

// Literal returns the pattern that matches the given absolute path. A line break in it becomes a wildcard.
func Literal(name string) string { return wildcards.Replace(name) }
