// Package problem defines the errors that users see, with their codes, messages and exit codes, and the gaps in an answer.
package problem

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"time"

	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
)

// Error is a user-facing error. Msg says what failed, Facts add one detail per line, and Hints are commands
// that may fix it. A hint to run on another machine begins with "on APPLIANCE: ". The text is derived from
// Code and Args, which are the parts that are stored and sent to peers. Code, Exit and the keys of Args are
// stable.
type Error struct {
	Code  string            `json:"code"`
	Exit  int               `json:"exit"`
	Msg   string            `json:"message"`
	Facts []string          `json:"facts,omitempty"`
	Hints []string          `json:"hints,omitempty"`
	Args  map[string]string `json:"args,omitempty"`
}

// Fail returns the error for code. args alternates names and values. A value may be a string, a []string, a
// time.Time (shown as a date), a time.Duration or anything that fmt can print. Empty values are omitted.
func Fail(code string, args ...any) *Error {
	named := map[string]string{}
	for i := 0; i+1 < len(args); i += 2 {
		if text := argument(args[i+1]); text != "" {
			named[fmt.Sprint(args[i])] = text
		}
	}
	return Explain(code, named)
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
		return quantity.Duration(v)
	}
	return fmt.Sprint(v)
}

// ArgAddendum is the argument with a sentence that follows the message of any template.
const ArgAddendum = "addendum"

// Explain renders code and args with the message table. They may come from another version, so an unknown code
// falls back to the argument "text" or "why".
func Explain(code string, args map[string]string) *Error {
	if addendum := args[ArgAddendum]; addendum != "" {
		others := maps.Clone(args)
		delete(others, ArgAddendum)
		e := Explain(code, others)
		e.Msg += " " + addendum
		e.Args = args
		return e
	}
	e := &Error{Code: code, Exit: ExitFailure, Args: args}
	known := false
	oneOff := len(args) == 1 && args["text"] != "" // from Errorf
	for _, r := range table {
		if r.code != code && r.code != "" {
			continue
		}
		if !known && r.code != "" {
			e.Exit, known = r.exit, true
		}
		if oneOff && !strings.Contains(r.text, "{text}") {
			continue
		}
		if e.render(r.text) {
			return e
		}
	}
	e.Msg = "failed with error code " + code + "."
	return e
}

// render fills e from a template. It returns false if the first line needs a missing argument.
func (e *Error) render(text string) bool {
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

// placeholder matches an argument reference in a template.
var placeholder = regexp.MustCompile(`\{'?\w+'?\}`)

// flatPrefix before the name of an argument turns a nested share's name into one for the top of a pool.
const flatPrefix = "flat_"

// fill substitutes arguments into line and reports whether all were present. A line that consists of one
// placeholder expands to one line per list item.
func (e *Error) fill(line string, isHint bool) ([]string, bool) {
	isComplete := true
	text := placeholder.ReplaceAllStringFunc(line, func(name string) string {
		key, isFlat := strings.CutPrefix(strings.Trim(name, "{'}"), flatPrefix)
		value := e.Args[key]
		if isFlat {
			value = strings.ReplaceAll(value, "/", "-")
		}
		isComplete = isComplete && value != ""
		switch {
		case name == line:
			return value
		case isHint, name[1] == '\'':
			value = shell.Operand(value)
		}
		return strings.ReplaceAll(value, "\n", ", ")
	})
	if !isComplete {
		return nil, false
	}
	return strings.Split(text, "\n"), true
}

// Errorf returns an error with a one-off message that is not in the table.
func Errorf(code, format string, args ...any) *Error {
	return Fail(code, "text", fmt.Sprintf(format, args...))
}

// Usage returns an error for an invalid request or command line.
func Usage(format string, args ...any) *Error { return Errorf(CodeUsage, format, args...) }

// Error returns the message alone.
func (e *Error) Error() string { return e.Msg }

// Fact returns e with one more fact.
func (e *Error) Fact(format string, args ...any) *Error {
	e.Facts = append(e.Facts, fmt.Sprintf(format, args...))
	return e
}

// Hint appends a suggested command and returns e. The caller must quote names in it; see shell.Operand.
func (e *Error) Hint(command string) *Error {
	e.Hints = append(e.Hints, command)
	return e
}

// Text returns the lines for a terminal, each ended by a newline. Control
// characters, which may come from a peer, are taken out.
func (e *Error) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "btrmesh: error: %s\n", shell.Plain(e.Msg))
	for _, fact := range e.Facts {
		fmt.Fprintf(&b, "  %s\n", shell.Plain(fact))
	}
	for _, hint := range e.Hints {
		fmt.Fprintf(&b, "btrmesh: hint: %s\n", shell.Plain(hint))
	}
	return b.String()
}

// AsError returns the first *Error in err's chain, or else an internal error with err's text.
func AsError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return Errorf(CodeInternal, "%s.", strings.TrimSuffix(err.Error(), "."))
}

// Status returns the HTTP status nearest to e's exit code.
func (e *Error) Status() int {
	return cmp.Or(map[int]int{
		ExitUsage: http.StatusBadRequest, ExitNotAllowed: http.StatusForbidden, ExitNotFound: http.StatusNotFound,
		ExitConflict:    http.StatusConflict,
		ExitUnreachable: http.StatusBadGateway, ExitTimeout: http.StatusGatewayTimeout,
	}[e.Exit], http.StatusInternalServerError)
}
