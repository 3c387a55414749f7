package problem

import (
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Declaration describes the errors that have one code. Codes are stable, so scripts may match on them.
type Declaration struct {
	Code    string
	Exit    int
	Meaning string // for the reference

	forms []form // the first whose message has all its arguments is used
}

// form is one way to explain a code. The first line of text is the message, and each further line is a fact.
//
// In text and in hints, {name} stands for an argument. A fact or hint with a missing argument is omitted. A list is joined with
// commas, except that a line consisting of one placeholder becomes one line per item.
type form struct {
	text  phrase.Text
	hints hint.List
}

func says(text phrase.Text, hints ...hint.Hint) form { return form{text, hints} }

// declarations is complete once the package is initialised.
var declarations []Declaration

func declare(code string, exit int, meaning string, forms ...form) string {
	declarations = append(declarations, Declaration{Code: code, Exit: exit, Meaning: meaning, forms: forms})
	return code
}

// Declarations returns all error codes.
func Declarations() []Declaration { return slices.Clone(declarations) }

// declarationOf also accepts a code that only another version knows.
func declarationOf(code string) Declaration {
	if i := slices.IndexFunc(declarations, func(d Declaration) bool { return d.Code == code }); i >= 0 {
		return declarations[i]
	}
	return Declaration{Code: code, Exit: ExitFailure}
}

// oneOff is the form of an error from Errorf.
var oneOff = says("{text}")

// fallbacks serve any code.
var fallbacks = []form{oneOff, says("{from}: {why}."), says("{why}.")}
