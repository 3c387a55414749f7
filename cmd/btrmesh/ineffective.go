package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/certs"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
)

// A mode is a way to call a command.
type mode struct {
	phrase  string // completes "--flag has no effect"
	applies func(*session) bool
}

func modeWith(f namedFlag) mode {
	return mode{"with --" + f.name(), func(s *session) bool { return s.uses(f) }}
}

var (
	anyMode       = mode{"on this command", func(*session) bool { return true }}
	fixedTextMode = mode{"on this file", func(s *session) bool { return s.arg(0) != "samba" }}
	backupMode    = mode{"when reading a disk or vault directly", (*session).readsBackup}
	successorMode = mode{"with NEW", func(s *session) bool { return s.arg(1) != "" }}
	unpinnedMode  = mode{"without --pin", func(s *session) bool { return !s.has(flagPin) && s.pinTerms() == control.PinTerms{} }}
	codelessMode  = mode{"unless --from is a code", func(s *session) bool {
		_, isCode := certs.PurposeOf(s.text(flagFrom))
		return s.given(flagFrom) && !isCode
	}}
)

// idleFlags lists the flags that a command accepts but cannot use in some mode. They cause a warning instead of an
// error, because scripts may pass them.
var idleFlags = []struct {
	command string // or a group of commands
	mode    mode
	flags   []namedFlag
}{
	{"appliance replace", successorMode, []namedFlag{flagNoWait}},
	{"demo", anyMode, []namedFlag{flagJSON}},
	{"failover", modeWith(flagUndo), []namedFlag{flagAllowMissing, flagSkipDamaged, flagNoLimit}},
	{"generate", fixedTextMode, []namedFlag{flagJSON}},
	{"metrics", modeWith(flagWrite), []namedFlag{flagJSON}},
	{"ping", modeWith(flagData), []namedFlag{flagCount}},
	{"recover", codelessMode, []namedFlag{flagAt}},
	{"restore", backupMode, []namedFlag{flagPool}},
	{"restore", modeWith(flagUndo), []namedFlag{flagAllowMissing, flagSkipDamaged, flagNoLimit}},
	{"restore", modeWith(flagTest), []namedFlag{flagPool}},
	{"verify", modeWith(flagCancel), []namedFlag{flagDeep, flagNoNested}},
	{"service off", anyMode, []namedFlag{flagNow}},
	{"snapshot create", unpinnedMode, []namedFlag{flagFor}},
	{"status", modeWith(flagCheck), []namedFlag{flagVerbose}},
	{"cluster status", modeWith(flagCheck), []namedFlag{flagVerbose}},
	{"task disable", anyMode, []namedFlag{flagNow}},
	{"task list", modeWith(flagArchived), []namedFlag{flagEnabled, flagDisabled, flagLate}},
	{"vault check", modeWith(flagCancel), []namedFlag{flagReadData}},
}

// uses reports whether a flag is given, and not as --flag=false.
func (s *session) uses(f namedFlag) bool {
	if toggle, isBool := f.(boolFlag); isBool {
		return s.has(toggle)
	}
	return s.given(f)
}

func (s *session) idleFlagWarnings() (warnings []string) {
	for _, idle := range idleFlags {
		if !strings.HasPrefix(commandPath(s.line)+" ", idle.command+" ") || !idle.mode.applies(s) {
			continue
		}
		for _, f := range idle.flags {
			if s.uses(f) {
				warnings = append(warnings, fmt.Sprintf("--%s has no effect %s", f.name(), idle.mode.phrase))
			}
		}
	}
	return warnings
}

// lostValueWarnings names the flags that take one value and were given different ones.
func (s *session) lostValueWarnings() (warnings []string) {
	for _, f := range s.line.Command.Flags {
		if len(slices.Compact(s.typedValues(f))) > 1 {
			warnings = append(warnings, fmt.Sprintf("--%s takes one value, so only the last one counts", f.Names()[0]))
		}
	}
	return warnings
}

// emptyValueWarnings names the flags whose value is empty, as after an unset variable in a script.
func (s *session) emptyValueWarnings() (warnings []string) {
	for _, f := range s.line.Command.Flags {
		if name := f.Names()[0]; len(s.typedValues(f)) > 0 && s.line.String(name) == "" {
			warnings = append(warnings, fmt.Sprintf("--%s had no effect, because it is empty", name))
		}
	}
	return warnings
}

// typedValues returns all values on the command line for a flag that takes one.
func (s *session) typedValues(f cli.Flag) (values []string) {
	if _, takesOne := f.(*cli.StringFlag); !takesOne {
		return nil
	}
	line := lineOf(s.line)
	for i, word := range line {
		name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		switch {
		case word == "--":
			return values
		case !isFlag(word) || !slices.Contains(f.Names(), name):
		case hasValue:
			values = append(values, value)
		case i+1 < len(line):
			values = append(values, line[i+1])
		}
	}
	return values
}

// warnOfResponse prints the caveats that the daemon has about a request.
func (s *session) warnOfResponse(response any) error {
	switch r := response.(type) {
	case control.PolicyChange:
		return s.warnOnce(phrase.Strings(r.Caveats))
	case control.TaskChange:
		if r.Plan != nil { // the real command lists the warnings in its result
			return s.warnOnce(phrase.Strings(slices.Concat(r.Caveats, r.Warnings)))
		}
		return s.warnOnce(phrase.Strings(r.Caveats))
	case control.Protected:
		return s.warnOnce(phrase.Strings(r.Caveats))
	}
	return nil
}

// notOnScreen omits the warnings that warnOnce has printed, unless the output is redirected.
func (s *session) notOnScreen(warnings []string) []string {
	if !s.out.terminal || !s.err.terminal {
		return warnings
	}
	return slices.DeleteFunc(slices.Clone(warnings), func(warning string) bool { return slices.Contains(s.warned, warning) })
}

// warnOnce prints warnings to stderr, even with --quiet. It omits those that a preview has printed.
func (s *session) warnOnce(warnings []string) error {
	for _, warning := range warnings {
		if slices.Contains(s.warned, warning) {
			continue
		}
		s.warned = append(s.warned, warning)
		if _, err := io.WriteString(s.err.w, plain("warning: "+warning+".")); err != nil {
			return err
		}
	}
	return nil
}
