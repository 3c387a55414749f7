package hinttest

import (
	"strconv"
	"strings"

	"btrmesh/internal/shell"
)

// Split undoes shell.Quote for each word of a command line, and returns the text after a # separately. It
// reports false for a line that is more than one simple command, such as a pipeline.
func Split(line string) (words []string, comment string, ok bool) {
	for {
		line = strings.TrimLeft(line, " ")
		if line == "" || line[0] == '#' {
			return words, strings.TrimLeft(line, "# "), true
		}
		var word strings.Builder
		for line != "" && line[0] != ' ' {
			var part string
			if part, line, ok = cutPart(line); !ok {
				return nil, "", false
			}
			word.WriteString(part)
		}
		words = append(words, word.String())
	}
}

// cutPart removes one quoted string or one character from the start of line, and returns its meaning.
func cutPart(line string) (part, rest string, ok bool) {
	switch {
	case strings.HasPrefix(line, `\'`):
		return "'", line[2:], true
	case line[0] == '\'':
		return strings.Cut(line[1:], "'")
	case strings.HasPrefix(line, "$'"):
		escaped, rest, isClosed := strings.Cut(line[2:], "'")
		part, err := strconv.Unquote(`"` + escaped + `"`)
		return part, rest, isClosed && err == nil
	default:
		return line[:1], line[1:], shell.Quote(line[:1]) == line[:1]
	}
}
