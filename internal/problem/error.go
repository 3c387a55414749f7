// Package problem defines the errors that users see, with their codes, messages and exit codes, and the gaps in an answer.
package problem

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
)

// Error is a user-facing error. Msg says what failed, Facts add one detail per line, and Hints may fix it. They are derived from
// Code and Args, which are the parts that are sent to peers. Code, Exit and the keys of Args are stable.
type Error struct {
	Code  string            `json:"code"`
	Exit  int               `json:"exit"`
	Msg   string            `json:"message"`
	Facts []string          `json:"facts,omitempty"`
	Hints hint.List         `json:"hints,omitempty"`
	Args  map[string]string `json:"args,omitempty"`

	Retries []Retry `json:"retries,omitempty"`

	added hint.List // the hints that the declaration of Code does not have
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
	declared := declarationOf(code)
	e := &Error{Code: code, Exit: declared.Exit, Args: args}
	isOneOff := len(args) == 1 && args["text"] != ""
	for _, f := range slices.Concat(declared.forms, fallbacks) {
		if isOneOff && !strings.Contains(f.text, oneOff.text) {
			continue
		}
		if e.render(f) {
			return e
		}
	}
	e.Msg = "failed with error code " + code + "."
	return e
}

// WithArgs returns a copy of e that is explained by other arguments.
func (e *Error) WithArgs(args map[string]string) *Error {
	return Explain(e.Code, args).Hint(e.added...)
}

// render fills e from a form. It returns false if the message needs a missing argument.
func (e *Error) render(f form) bool {
	message, facts, _ := strings.Cut(f.text, "\n")
	text, isComplete := e.fill(message)
	if !isComplete {
		return false
	}
	e.Msg = text
	for fact := range strings.Lines(facts) {
		if text, isComplete := e.fill(strings.TrimSuffix(fact, "\n")); isComplete {
			e.Facts = append(e.Facts, strings.Split(text, "\n")...)
		}
	}
	for _, h := range f.hints {
		hasAll := true
		h = h.Expand(func(word string) string {
			text, isComplete := e.fill(word)
			hasAll = hasAll && isComplete
			return text
		})
		if hasAll {
			e.appendHint(h)
		}
	}
	return true
}

// placeholder matches an argument reference in a form.
var placeholder = regexp.MustCompile(`\{\w+\}`)

// flatPrefix before the name of an argument turns a nested share's name into one for the top of a pool.
const flatPrefix = "flat_"

// fill substitutes arguments into line and reports whether all were present.
func (e *Error) fill(line string) (text string, isComplete bool) {
	isComplete = true
	text = placeholder.ReplaceAllStringFunc(line, func(name string) string {
		key, isFlat := strings.CutPrefix(strings.Trim(name, "{}"), flatPrefix)
		value := e.Args[key]
		if isFlat {
			value = strings.ReplaceAll(value, "/", "-")
		}
		isComplete = isComplete && value != ""
		if name == line {
			return value
		}
		return strings.ReplaceAll(value, "\n", ", ")
	})
	return text, isComplete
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

// Hint appends the hints that are not zero, and returns e.
func (e *Error) Hint(hints ...hint.Hint) *Error {
	for _, h := range hint.Given(hints...) {
		e.appendHint(h)
		e.added = append(e.added, h)
	}
	return e
}

// Added returns the hints that Explain cannot derive from the code and the arguments of e.
func (e *Error) Added() hint.List { return e.added }

// Text returns the lines for a terminal, each ended by a newline. Control
// characters, which may come from a peer, are taken out.
func (e *Error) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "btrmesh: error: %s\n", shell.Plain(e.Msg))
	for _, fact := range e.Facts {
		fmt.Fprintf(&b, "  %s\n", shell.Plain(fact))
	}
	for _, fix := range e.Hints {
		fmt.Fprintf(&b, "btrmesh: hint: %s\n", shell.Plain(fix.String()))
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
