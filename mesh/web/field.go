package web

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
)

// fieldKind selects the control of a field. The zero value is a line of text. There is no kind for
// numbers, because browsers silently drop the units that people type into number inputs.
type fieldKind string

const (
	selectField   fieldKind = "select"
	checkboxField fieldKind = "checkbox"
	linesField    fieldKind = "lines"
	secretField   fieldKind = "secret" // its input is never sent back
)

// field is one input of a form.
type field struct {
	Name, Label  string
	Kind         fieldKind
	Value        string // the current setting, until the user's input replaces it
	Default      string // stands in for empty input
	Help         string
	Options      []option // of a selectField
	Advanced     bool     // collapsed unless it needs attention
	Error        *problem.Error
	Group        fieldGroup  // of a field with several inputs
	Login        *loginInput // of a secretField for the password of the web UI
	OneOfSeveral bool        // of a secretField that is next to others, so it gets no user name of its own for password managers
	IsLegible    bool        // of a secretField that is copied from paper, and therefore shown while it is typed
	KeptAs       string      // the token of the keptSecrets that have its input, if any

	read    reader
	counts  *keepGroup        // of a retention policy
	conceal func(string) bool // reports whether input contains a secret; may be nil
	codes   []string          // API errors that belong to this field
	edited  bool              // Value differs from the current setting

	survivesError bool // of input that no page repeats; see keptSecrets

	ask func(*problem.Error) *question // turns one of codes into a question, unless it returns nil; may be nil

	// These serve formState.narrow.
	partOf    string // the field whose decision includes this one, if any
	decision  string // the title and the button of a form that asks for this field; may be empty
	isUnasked bool

	storages []storageKind // of a field of vaultAccess: the kinds that use it
}

// fieldNamed returns nil if no field has the name.
func fieldNamed(fields []*field, name string) *field {
	if i := slices.IndexFunc(fields, func(f *field) bool { return f.Name == name }); i >= 0 {
		return fields[i]
	}
	return nil
}

type option struct{ Value, Label string }

// Choices returns the options. It adds Value if that is not offered, because the browser would
// otherwise select something else.
func (f *field) Choices() []option {
	if f.Value == "" || slices.ContainsFunc(f.Options, func(o option) bool { return o.Value == f.Value }) {
		return f.Options
	}
	return append([]option{{f.Value, f.Value + " (not found)"}}, f.Options...)
}

// Shown returns the input that the page may repeat.
func (f *field) Shown() string {
	if f.Kind == secretField || f.conceal != nil && f.conceal(f.Value) {
		return ""
	}
	return f.Value
}

// fill takes the field's value from a request, if it has one.
func (f *field) fill(values url.Values) {
	if values.Has(f.Name) {
		given := strings.ReplaceAll(values.Get(f.Name), "\r\n", "\n")
		f.Value, f.edited = given, given != f.Value
	} else if f.Value == "" && len(f.Options) > 0 {
		f.Value = f.Options[0].Value
	}
}

// text returns the input, or the default if the input is blank.
func (f *field) text() string {
	if strings.TrimSpace(f.Value) == "" {
		return f.Default
	}
	return f.Value
}

// A reader parses the text of a field into an API request. what names the field in errors.
type reader func(what, text string) error

// into returns a reader that stores the result of a parser, such as those of package input.
func into[T any](to *T, parse func(what, text string) (T, error)) reader {
	return func(what, text string) (err error) {
		*to, err = parse(what, text)
		return err
	}
}

// verbatim keeps the spaces that file and share names may have.
func verbatim(_, text string) (string, error) { return text, nil }

func trimmed(_, text string) (string, error) { return strings.TrimSpace(text), nil }

func required(_, text string) (string, error) {
	if text == "" {
		return "", problem.Usage("this field is required.")
	}
	return strings.TrimSpace(text), nil
}

// requireInput makes fields refuse blank input.
func requireInput(fields ...*field) {
	for _, f := range fields {
		read := f.read
		f.read = func(what, text string) error {
			if _, err := required(what, text); err != nil {
				return err
			}
			return read(what, text)
		}
	}
}

// lines parses a list of names, which may contain spaces and commas. The result is never nil.
func lines(_, text string) ([]string, error) {
	list := []string{}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			list = append(list, line)
		}
	}
	return list, nil
}

func splitWords(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

func checkbox(name, label string, to *bool) *field {
	return &field{Name: name, Label: label, Kind: checkboxField, read: func(_, text string) error {
		*to = text != ""
		return nil
	}}
}

// confirmation returns the field in which the user types name before an irreversible action.
func confirmation(name string) *field {
	return &field{Name: "typed", Label: "Type the name to confirm: " + name, read: func(_, text string) error {
		if name == "" || strings.TrimSpace(text) != strings.TrimSpace(name) {
			return fail.NotConfirmed(name)
		}
		return nil
	}}
}

// commaWarnings warns of lines that look like several names.
func commaWarnings(names []string) (warnings []string) {
	for _, name := range names {
		if strings.Contains(name, ",") {
			warnings = append(warnings, fmt.Sprintf("%q is one name. For several, put each on its own line.", name))
		}
	}
	return warnings
}
