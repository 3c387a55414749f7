package parse

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/pelletier/go-toml/v2"
)

// Values is a TOML value as text: one item for a string, number or boolean, and any number for an array of strings.
type Values []string

// UnmarshalText implements [encoding.TextUnmarshaler].
func (v *Values) UnmarshalText(text []byte) error {
	*v = Values{string(text)}
	return nil
}

// String joins the items with commas.
func (v Values) String() string { return strings.Join(v, ", ") }

// CheckDecoded refuses a value in which textfile.Decode has replaced bytes. Its error continues a sentence.
func CheckDecoded(value string) error {
	if strings.ContainsRune(value, unicode.ReplacementChar) {
		return errors.New("is not text in UTF-8; save the file in that encoding")
	}
	return nil
}

// TOMLError is a problem at one place of a document.
type TOMLError struct {
	Line, Column int // 0 if the decoder does not say
	Message      string
}

// quotedCharacter matches the input character in a syntax error. It may belong to a password.
var quotedCharacter = regexp.MustCompile(`( but got|:)? U\+[0-9A-F]+( '.')?`)

// TOML decodes a document into the struct that into points to. It reports all unknown keys, or else the first other problem.
func TOML[T any](text string, into *T) []TOMLError {
	err := toml.NewDecoder(strings.NewReader(text)).DisallowUnknownFields().Decode(into)
	if err == nil {
		return nil
	}
	if unknown, ok := errors.AsType[*toml.StrictMissingError](err); ok {
		var problems []TOMLError
		for _, one := range unknown.Errors {
			line, column := one.Position()
			key := strings.Join(one.Key(), ".")
			problems = append(problems, TOMLError{line, column, fmt.Sprintf("unknown key %.80q", key)})
		}
		return problems
	}
	found := TOMLError{Message: quotedCharacter.ReplaceAllString(strings.TrimPrefix(err.Error(), "toml: "), "")}
	if at, ok := errors.AsType[*toml.DecodeError](err); ok {
		found.Line, found.Column = at.Position()
		if isMismatch := strings.HasPrefix(found.Message, "cannot "); isMismatch { // the library would name Go types
			found.Message = fmt.Sprintf("%.80s has the wrong kind of value", cmp.Or(strings.Join(at.Key(), "."), "a key"))
		}
		lines := strings.Split(text, "\n")
		if strings.ContainsFunc(lines[max(1, min(found.Line, len(lines)))-1], isPastedSpace) {
			found.Message += "; the line has a non-breaking or invisible space, as text from a web page often does"
		}
	}
	return []TOMLError{found}
}

func isPastedSpace(r rune) bool { return r > unicode.MaxASCII && unicode.In(r, unicode.Zs, unicode.Cf) }
