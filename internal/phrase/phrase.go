// Package phrase builds sentences whose terms have several names.
//
// A terminal names a place, a replica or a snapshot as commands take it, and an option by its flag. A page has links and fields
// instead, so it describes them. The code that writes a sentence marks each such term, and [Text.Render] names it for its reader.
// A word that merely looks like one, such as the name of a file, is never changed.
package phrase

import (
	"fmt"
	"io"
	"strings"
)

// Text is a sentence, or a part of one. A constant is a Text; any other string becomes one through [Of] or [Sprintf].
//
// JSON, logs and package fmt get the result of String.
type Text string

// A term is written as begin, its Kind, its fields with separator between them, and end. Unicode reserves these code points
// for use inside a program. The database has them in hints.
const (
	begin     = "\uFDD0"
	separator = "\uFDD1"
	end       = "\uFDD2"
)

var withoutMarks = strings.NewReplacer(begin, "\uFFFD", separator, "\uFFFD", end, "\uFFFD")

// Of returns words that are the same for every reader.
func Of(words string) Text {
	if !strings.ContainsAny(words, begin+separator+end) {
		return Text(words)
	}
	return Text(withoutMarks.Replace(words))
}

// Each applies Of to a list.
func Each(lines []string) (texts []Text) {
	for _, line := range lines {
		texts = append(texts, Of(line))
	}
	return texts
}

// Sprintf is like fmt.Sprintf. It keeps the terms of each Text that it formats with a plain %s or %v, and words errors with [Cause].
func Sprintf(format string, args ...any) Text {
	if false {
		_ = fmt.Sprintf(format, args...) // lets vet check the callers
	}
	operands := make([]any, len(args))
	for i, arg := range args {
		switch arg := arg.(type) {
		case Text:
			operands[i] = operand(arg)
		case string:
			operands[i] = string(Of(arg))
		case error:
			operands[i] = operand(Cause(arg))
		default:
			operands[i] = arg
		}
	}
	return Text(fmt.Sprintf(format, operands...))
}

// operand is a Text that is being formatted.
type operand Text

func (o operand) Format(state fmt.State, verb rune) {
	switch directive := fmt.FormatString(state, verb); directive {
	case "%s", "%v":
		_, _ = io.WriteString(state, string(o))
	default: // it may cut or quote the marks
		_, _ = fmt.Fprintf(state, directive, Text(o).String())
	}
}

// Join is like strings.Join.
func Join(texts []Text, between Text) (joined Text) {
	for i, text := range texts {
		if i > 0 {
			joined += between
		}
		joined += text
	}
	return joined
}

// Clause returns t without its full stop.
func (t Text) Clause() Text { return Text(strings.TrimSuffix(string(t), ".")) }

// Mentions reports whether t has a term.
func (t Text) Mentions(term Text) bool { return strings.Contains(string(t), string(term)) }

// Lines splits t at its line breaks.
func (t Text) Lines() (lines []Text) {
	for line := range strings.SplitSeq(string(t), "\n") {
		lines = append(lines, Text(line))
	}
	return lines
}

// Render returns t with the names that a reader has for its terms.
func (t Text) Render(name func(Term) string) string {
	var result strings.Builder
	rest := string(t)
	for {
		words, marked, hasTerm := strings.Cut(rest, begin)
		result.WriteString(words)
		if !hasTerm {
			return result.String()
		}
		marked, rest, _ = strings.Cut(marked, end)
		kind, fields, _ := strings.Cut(marked, separator)
		value, fields, _ := strings.Cut(fields, separator)
		description, place, _ := strings.Cut(fields, separator)
		result.WriteString(name(Term{Kind(kind), value, description, place}))
	}
}

// String renders t for a terminal.
func (t Text) String() string { return t.Render(Term.String) }

// MarshalText implements encoding.TextMarshaler.
func (t Text) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. The result has no terms.
func (t *Text) UnmarshalText(text []byte) error {
	*t = Of(string(text))
	return nil
}

// Strings renders texts for a terminal.
func Strings(texts []Text) (lines []string) {
	for _, text := range texts {
		lines = append(lines, text.String())
	}
	return lines
}
