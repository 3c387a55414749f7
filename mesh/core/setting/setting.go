// Package setting describes each setting of a task once. Flags, help, form fields, defaults, validation,
// comparison, display and the keys of export and apply all come from the table All.
package setting

import (
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/state/task"
)

// Kind says what a setting controls, which decides where summaries show it.
type Kind uint8

// The kinds of setting.
const (
	When      Kind = iota // the schedule
	Retention             // which snapshots are kept
	Bound                 // restricts the transfer
	Option                // anything else; summaries omit it while it is unset
	Omission              // the files that a vault leaves out; nothing shows it while it is unset
)

// Form says how an input is given.
type Form uint8

// The forms of input.
const (
	Value  Form = iota
	List        // a flag that may be repeated; its text has one value per line
	Switch      // a flag without a value; its text is true or false
)

// Setting is one thing that the owner can change. It may span several fields of task.Settings.
type Setting struct {
	Name   string // in summaries and lists of changes
	Key    task.Keys
	Kind   Kind
	Local  bool    // it also applies to a task without a target
	Inputs []Input // alternative ways to give it

	check func(*task.Settings) error                 // validates and normalises
	show  func(task.Settings, quantity.Units) string // nil: Exact

	// The defaults of its fields, for a task with and without a target.
	standard, localStandard task.Settings
}

// Input is a flag, form field and file key.
type Input struct {
	Name        string
	Form        Form
	Label, Help string // in a form
	// Read parses text into p. field names the input in errors.
	Read func(p *task.Patch, field, text string) error
	// Text returns a value that Read parses to exactly the setting in s, or "" if s needs another input.
	Text func(s task.Settings) string

	usage string
}

// Usage returns the help text of the flag.
func (in Input) Usage() string {
	if standard := in.Text(Defaults(false)); standard != "" && in.Form == Value {
		return in.usage + " (default: " + standard + ")"
	}
	return in.usage
}

// Flags returns the quoted words of a command line that give the setting in s.
func (in Input) Flags(s task.Settings) (flags []hint.Flag) {
	if in.Form == Switch {
		return []hint.Flag{{Name: "--" + in.Name, Value: hint.Word{Text: in.Text(s)}, IsJoined: true}}
	}
	for value := range strings.SplitSeq(in.Text(s), "\n") {
		flags = append(flags, hint.NewFlag("--"+in.Name, value))
	}
	return flags
}

// Inputs lists the inputs of all settings.
func Inputs() []Input {
	var inputs []Input
	for _, s := range All {
		inputs = append(inputs, s.Inputs...)
	}
	return inputs
}

// Show formats the setting for reading. It may round, so never compare its results to detect a change.
func (s Setting) Show(of task.Settings, units quantity.Units) string {
	if s.show == nil {
		return s.Exact(of)
	}
	return s.show(of, units)
}

// Change formats two values of the setting as "old → new". It does not round if that would hide the change.
func (s Setting) Change(before, after task.Settings, units quantity.Units) string {
	if s.Show(before, units) == s.Show(after, units) {
		return s.Exact(before) + " → " + s.Exact(after)
	}
	return s.Show(before, units) + " → " + s.Show(after, units)
}

// Exact formats the setting as it is typed, without rounding.
func (s Setting) Exact(of task.Settings) string {
	for _, in := range s.Inputs {
		if text := in.Text(of); text != "" {
			return text
		}
	}
	return ""
}

// Equal reports whether the setting has the same value in a and b.
func (s Setting) Equal(a, b task.Settings) bool { return a.Only(s.Key).Differences(b.Only(s.Key)) == 0 }

// IsSet reports whether the setting differs from its zero value.
func (s Setting) IsSet(of task.Settings) bool { return !s.Equal(of, task.Settings{}) }

// Copy gives the setting in to the value that it has in from.
func (s Setting) Copy(to *task.Settings, from task.Settings) { *to = to.With(s.Key, from) }

// IsIn reports whether a patch gives the setting.
func (s Setting) IsIn(p task.Patch) bool { return p.Keys().Has(s.Key) }

// Input returns the input that can give the setting as it is in of.
func (s Setting) Input(of task.Settings) Input {
	return s.Inputs[max(slices.IndexFunc(s.Inputs, func(in Input) bool { return in.Text(of) != "" }), 0)]
}

// Changed lists the settings that differ between a and b.
func Changed(a, b task.Settings) []Setting { return Of(a.Differences(b)) }

// Of lists the settings in keys.
func Of(keys task.Keys) []Setting {
	return slices.DeleteFunc(slices.Clone(All), func(s Setting) bool { return !keys.Has(s.Key) })
}

// Defaults returns the settings of a new task, apart from its schedule.
func Defaults(localOnly bool) task.Settings {
	var defaults task.Settings
	for _, s := range All {
		if localOnly {
			s.Copy(&defaults, s.localStandard)
		} else {
			s.Copy(&defaults, s.standard)
		}
	}
	return defaults
}
