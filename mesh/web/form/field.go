package form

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
	SelectField   fieldKind = "select"
	checkboxField fieldKind = "checkbox"
	LinesField    fieldKind = "lines"
	SecretField   fieldKind = "secret" // its input is never sent back
)

// Field is one input of a form.
type Field struct {
	Name, Label  string
	Kind         fieldKind
	Value        string // the current setting, until the user's input replaces it
	Default      string // stands in for empty input
	Help         string
	Options      []Option // of a SelectField
	Advanced     bool     // collapsed unless it needs attention
	Error        *problem.Error
	Group        fieldGroup  // of a field with several inputs
	Login        *LoginInput // of a SecretField for the password of the web UI
	OneOfSeveral bool        // of a SecretField that is next to others, so it gets no user name of its own for password managers
	IsLegible    bool        // of a SecretField that is copied from paper, and therefore shown while it is typed
	KeptAs       string      // the token of the keptSecrets that have its input, if any

	Read    Reader
	counts  *KeepGroup        // of a retention policy
	Conceal func(string) bool // reports whether input contains a secret; may be nil
	Codes   []string          // API errors that belong to this field
	Edited  bool              // Value differs from the current setting

	SurvivesError bool // of input that no page repeats; see keptSecrets

	Ask func(*problem.Error) *Question // turns one of codes into a question, unless it returns nil; may be nil

	// These serve formState.narrow.
	PartOf    string // the field whose decision includes this one, if any
	Decision  string // the title and the button of a form that asks for this field; may be empty
	isUnasked bool

	Variants []Variant // of a form that has several: those that use the field; empty means all
}

// Variant tells the variants of one form apart, such as the storages of a vault.
type Variant uint8

// FieldNamed returns nil if no field has the name.
func FieldNamed(fields []*Field, name string) *Field {
	if i := slices.IndexFunc(fields, func(f *Field) bool { return f.Name == name }); i >= 0 {
		return fields[i]
	}
	return nil
}

type Option struct{ Value, Label string }

// Choices returns the options. It adds Value if that is not offered, because the browser would
// otherwise select something else.
func (f *Field) Choices() []Option {
	if f.Value == "" || slices.ContainsFunc(f.Options, func(o Option) bool { return o.Value == f.Value }) {
		return f.Options
	}
	return append([]Option{{f.Value, f.Value + " (not found)"}}, f.Options...)
}

// Shown returns the input that the page may repeat.
func (f *Field) Shown() string {
	if f.Kind == SecretField || f.Conceal != nil && f.Conceal(f.Value) {
		return ""
	}
	return f.Value
}

// fill takes the field's value from a request, if it has one.
func (f *Field) fill(values url.Values) {
	if values.Has(f.Name) {
		given := unixLines(values.Get(f.Name))
		f.Value, f.Edited = given, given != f.Value
	} else if f.Value == "" && len(f.Options) > 0 {
		f.Value = f.Options[0].Value
	}
}

// Input returns the input, or the default if the input is blank.
func (f *Field) Input() string {
	if strings.TrimSpace(f.Value) == "" {
		return f.Default
	}
	return f.Value
}

// A Reader parses the text of a field into an API request. what names the field in errors.
type Reader func(what, text string) error

// Into returns a reader that stores the result of a parser, such as those of package input.
func Into[T any](to *T, parse func(what, text string) (T, error)) Reader {
	return func(what, text string) (err error) {
		*to, err = parse(what, text)
		return err
	}
}

// Verbatim keeps the spaces that file and share names may have.
func Verbatim(_, text string) (string, error) { return text, nil }

func Trimmed(_, text string) (string, error) { return strings.TrimSpace(text), nil }

func Required(_, text string) (string, error) {
	if text == "" {
		return "", problem.Usage("this field is required.")
	}
	return strings.TrimSpace(text), nil
}

// RequireInput makes fields refuse blank input.
func RequireInput(fields ...*Field) {
	for _, f := range fields {
		read := f.Read
		f.Read = func(what, text string) error {
			if _, err := Required(what, text); err != nil {
				return err
			}
			return read(what, text)
		}
	}
}

// Lines parses a list of names, which may contain spaces and commas. The result is never nil.
func Lines(_, text string) ([]string, error) {
	list := []string{}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			list = append(list, line)
		}
	}
	return list, nil
}

func SplitWords(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

func Checkbox(name, label string, to *bool) *Field {
	return &Field{Name: name, Label: label, Kind: checkboxField, Read: func(_, text string) error {
		*to = text != ""
		return nil
	}}
}

// Confirmation returns the field in which the user types name before an irreversible action.
func Confirmation(name string) *Field {
	return &Field{Name: "typed", Label: "Type the name to confirm: " + name, Read: func(_, text string) error {
		if name == "" || strings.TrimSpace(text) != strings.TrimSpace(name) {
			return fail.NotConfirmed(name)
		}
		return nil
	}}
}

// CommaWarnings warns of lines that look like several names.
func CommaWarnings(names []string) (warnings []string) {
	for _, name := range names {
		if strings.Contains(name, ",") {
			warnings = append(warnings, fmt.Sprintf("%q is one name. For several, put each on its own line.", name))
		}
	}
	return warnings
}

// LoginInput tells a password manager what a field is for.
type LoginInput struct {
	Autocomplete string
	User         string // as in the login form; only one field of a form has it
}
