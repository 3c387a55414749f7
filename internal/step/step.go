// Package step describes the commands that btrmesh recommends, and renders them as hints that are safe to paste.
//
// No other package spells out a command that recovers, rolls back or moves shares. Package advice chooses the steps that depend
// on the state of a share. A command builds one itself only to repeat, resume or undo its own work, or if no share is known yet.
package step

import (
	"slices"
	"strings"

	"btrmesh/internal/shell"
)

// Step is a command for the owner to run. Its methods return changed copies.
type Step struct {
	Action    Action
	Appliance string   // to run it on; empty for the one that shows it
	Operands  []string // usually shares; none means all
	Argument  string   // the appliance, location or snapshot that the action takes

	options []option
	line    string // of Other
	intro   string
	remark  string
}

// Option is a flag that several actions accept.
type Option string

// The options.
const (
	AllowMissing Option = "--allow-missing"
	SkipDamaged  Option = "--skip-damaged"
	Copied       Option = "--copied"
	DryRun       Option = "--dry-run"
	Yes          Option = "--yes"
	Pool         Option = "--pool"
	AsOf         Option = "--as-of"
	At           Option = "--at"
)

type option struct {
	name  Option
	value string
}

// Location stands for a vault or disk whose address only the owner knows.
const Location = "LOCATION"

// Command returns a step for a command without an Action of its own. line must come from package shell.
func Command(line string) Step { return Step{Action: Other, line: line} }

// On sets the appliance.
func (s Step) On(appliance string) Step {
	s.Appliance = appliance
	return s
}

// Intro sets the words before the command, such as "to undo it" or "then,".
func (s Step) Intro(text string) Step {
	s.intro = text
	return s
}

// Remark sets the comment after the command. It must be one line.
func (s Step) Remark(text string) Step {
	s.remark = text
	return s
}

// With adds an option, unless its value is empty.
func (s Step) With(name Option, value string) Step {
	if value != "" {
		s.options = append(slices.Clip(s.options), option{name, value})
	}
	return s
}

// Switch adds an option without a value, if isSet.
func (s Step) Switch(name Option, isSet bool) Step {
	if isSet {
		s.options = append(slices.Clip(s.options), option{name: name})
	}
	return s
}

// String returns the hint.
func (s Step) String() string { return s.render(shell.Operand) }

// Template is like String, for a step whose names are the variables of a message. It leaves the quoting to the message.
func (s Step) Template() string { return s.render(func(variable string) string { return variable }) }

func (s Step) render(quote func(string) string) string {
	hint := s.commandLine(quote)
	if s.remark != "" {
		hint += "  # " + s.remark
	}
	prefix := strings.TrimSuffix(s.intro, ",")
	if s.Appliance != "" {
		prefix = strings.TrimSpace(s.intro + " on " + s.Appliance)
	}
	if prefix == "" {
		return hint
	}
	return prefix + ": " + hint
}

func (s Step) commandLine(quote func(string) string) string {
	if s.Action == Other {
		return s.line
	}
	form := syntaxes[s.Action]
	words := []string{"sudo btrmesh", form.command}
	for _, operand := range s.Operands {
		words = append(words, quote(operand))
	}
	if len(s.Operands) == 0 && form.hasAll {
		words = append(words, "--all")
	}
	if s.Argument != "" {
		words = append(words, form.flag, quote(s.Argument))
	}
	if form.mode != "" {
		words = append(words, form.mode)
	}
	for _, o := range s.options {
		words = append(words, string(o.name))
		if o.value != "" {
			words = append(words, quote(o.value))
		}
	}
	return strings.Join(words, " ")
}

// Hints renders steps.
func Hints(steps ...Step) (hints []string) {
	for _, s := range steps {
		hints = append(hints, s.String())
	}
	return hints
}
