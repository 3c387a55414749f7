package control

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"
)

// Error is what an operator reads when something fails: what failed and why (Msg,
// full sentences), the circumstances (Facts, one per line), and the commands that
// cure it (Hints; one that must be typed elsewhere begins with "on APPLIANCE: ").
// All of it is made from Code and Args, which is what is stored and what appliances
// tell each other. Code, Exit and the names of Args are part of the interface.
type Error struct {
	Code  string            `json:"code"`
	Exit  int               `json:"exit"`
	Msg   string            `json:"message"`
	Facts []string          `json:"facts,omitempty"`
	Hints []string          `json:"hints,omitempty"`
	Args  map[string]string `json:"args,omitempty"`
}

// Fail makes the error of a code with its arguments, each a name and a value: a
// string, a list of them, a day, a duration, or anything that prints well. An
// argument without a value counts as not given.
func Fail(code string, args ...any) *Error {
	said := map[string]string{}
	for i := 0; i+1 < len(args); i += 2 {
		if text := argument(args[i+1]); text != "" {
			said[fmt.Sprint(args[i])] = text
		}
	}
	return Explain(code, said)
}

func argument(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case []string:
		return strings.Join(v, "\n")
	case time.Time:
		if v.IsZero() {
			return ""
		}
		return v.Format(time.DateOnly)
	case time.Duration:
		return Duration(v)
	}
	return fmt.Sprint(v)
}

// Explain puts a code and its arguments into the words of the table. They may come
// from another version: a code that is not known here is told in the words that came
// with it, the arguments text or why.
func Explain(code string, args map[string]string) *Error {
	e := &Error{Code: code, Exit: ExitFailure, Args: args}
	known := false
	for _, r := range table {
		if r.code != code && r.code != "" {
			continue
		}
		if !known && r.code != "" {
			e.Exit, known = r.exit, true
		}
		if e.say(r.text) {
			return e
		}
	}
	e.Msg = "failed with error code " + code + "."
	return e
}

// say puts a row of the table into e, or returns false if the sentence lacks an argument.
func (e *Error) say(text string) bool {
	for i, line := range strings.Split(text, "\n") {
		line, isHint := strings.CutPrefix(line, "hint: ")
		all, ok := e.fill(line, isHint)
		switch {
		case i == 0 && !ok:
			return false
		case i == 0:
			e.Msg = strings.Join(all, "\n")
		case isHint:
			e.Hints = append(e.Hints, all...)
		default:
			e.Facts = append(e.Facts, all...)
		}
	}
	return true
}

// place is where an argument goes.
var place = regexp.MustCompile(`\{'?\w+'?\}`)

// fill puts the arguments into a line. Of a line that is nothing but a name it makes
// one for each item, and none if there is no such argument.
func (e *Error) fill(line string, isHint bool) ([]string, bool) {
	isComplete := true
	text := place.ReplaceAllStringFunc(line, func(name string) string {
		value := e.Args[strings.Trim(name, "{'}")]
		isComplete = isComplete && value != ""
		switch {
		case name == line:
			return value
		case isHint, name[1] == '\'':
			value = Quote(value)
		}
		return strings.ReplaceAll(value, "\n", ", ")
	})
	if !isComplete {
		return nil, false
	}
	return strings.Split(text, "\n"), true
}

// Errorf makes an error of a sentence that is said in one place only.
func Errorf(code, format string, args ...any) *Error {
	return Fail(code, "text", fmt.Sprintf(format, args...))
}

// Usage says that a request or command line was not understood.
func Usage(format string, args ...any) *Error { return Errorf(CodeUsage, format, args...) }

// Error returns the message alone.
func (e *Error) Error() string { return e.Msg }

// Fact returns e with one more fact.
func (e *Error) Fact(format string, args ...any) *Error {
	e.Facts = append(e.Facts, fmt.Sprintf(format, args...))
	return e
}

// Hint returns e with one more command that cures it; names in it are quoted, see Quote.
func (e *Error) Hint(command string) *Error {
	e.Hints = append(e.Hints, command)
	return e
}

// Text returns the lines for a terminal, each ended by a newline. Control
// characters, which may come from a peer, are taken out.
func (e *Error) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "btrmesh: error: %s\n", Plain(e.Msg))
	for _, fact := range e.Facts {
		fmt.Fprintf(&b, "  %s\n", Plain(fact))
	}
	for _, hint := range e.Hints {
		fmt.Fprintf(&b, "btrmesh: hint: %s\n", Plain(hint))
	}
	return b.String()
}

// JSON returns the error as one line of JSON of kind "error".
func (e *Error) JSON() []byte {
	line, err := json.Marshal(struct {
		Schema int    `json:"schema"`
		Kind   string `json:"kind"`
		*Error
	}{Schema, kindError, e})
	if err != nil { // strings and integers always marshal
		panic("control: marshal error: " + err.Error()) //nolint:forbidigo // as above, whatever they say
	}
	return append(line, '\n')
}

// AsError returns err as an *Error: itself where its chain holds one, else an
// internal error with the chain's text.
func AsError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return Errorf(CodeInternal, "%s.", strings.TrimSuffix(err.Error(), "."))
}

// Plain returns s with every control character replaced by a space, so that
// text from elsewhere cannot steer a terminal or break a line.
func Plain(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || (r >= 0x7f && r < 0xa0) {
			return ' '
		}
		return r
	}, s)
}

// Status returns the HTTP status nearest to e's exit code.
func (e *Error) Status() int {
	return cmp.Or(map[int]int{
		ExitUsage: http.StatusBadRequest, ExitNotAllowed: http.StatusForbidden, ExitNotFound: http.StatusNotFound, ExitConflict: http.StatusConflict,
		ExitUnreachable: http.StatusBadGateway, ExitTimeout: http.StatusGatewayTimeout,
	}[e.Exit], http.StatusInternalServerError)
}
