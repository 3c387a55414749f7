// Package problem defines the errors that users see, with their codes, messages and exit codes, and the gaps in an answer.
package problem

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
)

// Error is a user-facing error. Msg says what failed, Facts add one detail per line, and Hints may fix it. They are derived from
// Code and Args, which are the parts that are sent to peers. Code, Exit and the keys of Args are stable.
type Error struct {
	Code  string            `json:"code"`
	Exit  int               `json:"exit"`
	Msg   phrase.Text       `json:"message"`
	Facts []phrase.Text     `json:"facts,omitempty"`
	Hints hint.List         `json:"hints,omitempty"`
	Args  map[string]string `json:"args,omitempty"`

	Retries []Retry `json:"retries,omitempty"`
	Input   Input   `json:"-"` // empty unless Code leaves it open

	NotForwarded bool `json:"not_forwarded,omitempty"` // the request did not reach the appliance that it was meant for

	added hint.List // the hints that the declaration of Code does not have
}

// Fail returns the error for code. args alternates names and values. A value may be a string, a list of lines, a
// time.Time (shown as a date), a time.Duration or anything that fmt can print. Empty values are omitted.
func Fail(code string, args ...any) *Error {
	named := map[string]phrase.Text{}
	for i := 0; i+1 < len(args); i += 2 {
		if text := argument(args[i+1]); text != "" {
			named[fmt.Sprint(args[i])] = text
		}
	}
	return explain(code, named)
}

func argument(v any) phrase.Text {
	switch v := v.(type) {
	case nil:
		return ""
	case []string:
		return phrase.Of(strings.Join(v, "\n"))
	case []phrase.Text:
		return phrase.Join(v, "\n")
	case time.Time:
		if v.IsZero() {
			return ""
		}
		return phrase.Of(v.Format(time.DateOnly))
	case time.Duration:
		return phrase.Of(quantity.Duration(v))
	}
	return phrase.Sprintf("%v", v)
}

// ArgAddendum is the argument with a sentence that follows the message of any form.
const ArgAddendum = "addendum"

// ArgSizes is the argument with the exact values of the sizes that others have rounded. See [phrase.Sizes].
const ArgSizes = "sizes"

// argsWithSizes are the arguments that ArgSizes applies to.
var argsWithSizes = []string{"free", "need", "used", "replicas", "own", "why", ArgAddendum}

// Explain renders code and args by the declaration of code. They may come from another version, so an unknown code
// falls back to the argument "text" or "why".
func Explain(code string, args map[string]string) *Error {
	named := map[string]phrase.Text{}
	for name, value := range args {
		named[name] = phrase.Of(value)
	}
	return explain(code, named)
}

// arguments are the Args of an error, with their terms.
type arguments map[string]phrase.Text

func explain(code string, args arguments) *Error {
	declared := declarationOf(code)
	e := &Error{Code: code, Exit: declared.Exit, Args: map[string]string{}, Msg: phrase.Sprintf("failed with error code %s.", code)}
	for name, value := range args {
		e.Args[name] = value.String()
	}
	if sizes := e.Args[ArgSizes]; sizes != "" {
		for _, name := range argsWithSizes {
			if words, isGiven := e.Args[name]; isGiven {
				args[name] = phrase.WithSizes(words, sizes)
			}
		}
	}
	delete(args, ArgSizes)
	addendum := args[ArgAddendum]
	delete(args, ArgAddendum)
	forms := slices.Concat(declared.forms, fallbacks)
	if isOneOff := len(args) == 1 && args["text"] != ""; isOneOff {
		forms = slices.DeleteFunc(forms, func(f form) bool { return !f.text.Mentions(oneOff.text) })
	}
	for _, f := range forms {
		if e.render(f, args) {
			break
		}
	}
	if addendum != "" {
		e.Msg += " " + addendum
	}
	return e
}

// WithArgs returns a copy of e that is explained by other arguments.
func (e *Error) WithArgs(args map[string]string) *Error {
	return Explain(e.Code, args).Hint(e.added...)
}

// render fills e from a form. It returns false if the message needs a missing argument.
func (e *Error) render(f form, args arguments) bool {
	lines := f.text.Lines()
	message, isComplete := args.fill(lines[0])
	if !isComplete {
		return false
	}
	e.Msg = message
	for _, fact := range lines[1:] {
		if text, isComplete := args.fill(fact); isComplete {
			e.Facts = append(e.Facts, text.Lines()...)
		}
	}
	for _, h := range f.hints {
		hasAll := true
		h = h.Expand(func(word string) string {
			text, isComplete := args.fill(phrase.Text(word))
			hasAll = hasAll && isComplete
			return text.String()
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
func (args arguments) fill(line phrase.Text) (text phrase.Text, isComplete bool) {
	isComplete = true
	filled := placeholder.ReplaceAllStringFunc(string(line), func(name string) string {
		key, isFlat := strings.CutPrefix(strings.Trim(name, "{}"), flatPrefix)
		value := string(args[key])
		if isFlat {
			value = strings.ReplaceAll(value, "/", "-")
		}
		isComplete = isComplete && value != ""
		if name == string(line) {
			return value
		}
		return strings.ReplaceAll(value, "\n", ", ")
	})
	return phrase.Text(filled), isComplete
}

// Errorf returns an error with a one-off message that the declaration of code does not have.
func Errorf(code, format string, args ...any) *Error {
	return Fail(code, "text", phrase.Sprintf(format, args...))
}

// Usage returns an error for an invalid request or command line.
func Usage(format string, args ...any) *Error { return Errorf(CodeUsage, format, args...) }

// BadFlags is like Usage, for a request that no form can send. Only its message may name flags without [phrase.Option].
func BadFlags(format string, args ...any) *Error { return Usage(format, args...) }

// Error returns the message alone.
func (e *Error) Error() string { return e.Msg.String() }

// Phrase is like Error, with the terms of the message.
func (e *Error) Phrase() phrase.Text { return e.Msg }

// Fact returns e with one more fact.
func (e *Error) Fact(format string, args ...any) *Error {
	e.Facts = append(e.Facts, phrase.Sprintf(format, args...))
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
	fmt.Fprintf(&b, "btrmesh: error: %s\n", shell.Plain(e.Msg.String()))
	for _, fact := range e.Facts {
		fmt.Fprintf(&b, "  %s\n", shell.Plain(fact.String()))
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
	return Errorf(CodeInternal, "%s.", phrase.Cause(err).Clause())
}

// Status returns the HTTP status nearest to e's exit code.
func (e *Error) Status() int {
	return cmp.Or(map[int]int{
		ExitUsage: http.StatusBadRequest, ExitNotAllowed: http.StatusForbidden, ExitNotFound: http.StatusNotFound,
		ExitConflict:    http.StatusConflict,
		ExitUnreachable: http.StatusBadGateway, ExitTimeout: http.StatusGatewayTimeout,
	}[e.Exit], http.StatusInternalServerError)
}
