// Package shell builds the command lines that btrmesh prints for users to paste.
package shell

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// template is unexported so that callers can pass only constants. A name
// therefore cannot reach a command line without being quoted.
type template string

// Command returns a command line in which each %s (or %[n]s) of format is
// replaced by the corresponding argument, quoted as by [Operand]:
//
//	Command("btrmesh pool deny %s %s", "WD Elements", "nas-b")
func Command(format template, args ...string) string {
	quoted := make([]any, len(args))
	for i, arg := range args {
		quoted[i] = Operand(arg)
	}
	return fmt.Sprintf(string(format), quoted...)
}

// Operand quotes a name or path. It prefixes "./" to one that begins with a
// dash, which would otherwise be parsed as a flag.
func Operand(name string) string { return Quote(WithoutDash(name)) }

// WithoutDash is like Operand, without the quoting.
func WithoutDash(name string) string {
	if strings.HasPrefix(name, "-") {
		return "./" + name
	}
	return name
}

// Words returns names as the operands of a command.
func Words(names []string) string {
	operands := make([]string, len(names))
	for i, name := range names {
		operands[i] = Operand(name)
	}
	return strings.Join(operands, " ")
}

// Quote returns word in a form that a shell reads as one literal argument.
// The result is a single line without control characters.
func Quote(word string) string {
	switch {
	case word != "" && !strings.ContainsFunc(word, isSpecial):
		return word
	case strings.ContainsFunc(word, IsControl) || !utf8.ValidString(word):
		return escape(word)
	default:
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
}

// IsControl reports whether r is a control character, breaks a line, or changes the direction of the text after it.
func IsControl(r rune) bool {
	breaksOrOverrides := r >= '\u2028' && r <= '\u202e'
	isolates := r >= '\u2066' && r <= '\u2069'
	return unicode.IsControl(r) || breaksOrOverrides || isolates
}

func isSpecial(r rune) bool {
	alphanumeric := r <= unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r))
	return !alphanumeric && !strings.ContainsRune("-_./=@:,+", r)
}

// escape uses the $'...' form. It escapes every special byte, so the result is
// harmless in a shell that does not know that form.
func escape(word string) string {
	var b strings.Builder
	b.WriteString("$'")
	for _, c := range []byte(word) {
		if isSpecial(rune(c)) {
			fmt.Fprintf(&b, `\%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	b.WriteString("'")
	return b.String()
}
