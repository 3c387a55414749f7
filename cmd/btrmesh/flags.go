package main

import (
	"cmp"
	"io"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/mesh/core/input"
)

// namedFlag is a flag of any type. flagnames.go declares the name and type of each flag once. Commands define
// and read flags through those declarations, so a wrong name or type does not compile.
type namedFlag interface{ name() string }

// boolFlag is a flag without a value.
type boolFlag string

func (f boolFlag) name() string              { return string(f) }
func (f boolFlag) value(c *cli.Context) bool { return c.Bool(f.name()) }

func (f boolFlag) define(usage string, aliases ...string) *cli.BoolFlag {
	return &cli.BoolFlag{Name: f.name(), Usage: usage, Aliases: aliases}
}

// textFlag is a flag whose value is used as typed.
type textFlag string

func (f textFlag) name() string                { return string(f) }
func (f textFlag) value(c *cli.Context) string { return c.String(f.name()) }

func (f textFlag) define(usage string, aliases ...string) *cli.StringFlag {
	return &cli.StringFlag{Name: f.name(), Usage: usage, Aliases: aliases}
}

// listFlag is a text flag that may be repeated.
type listFlag string

func (f listFlag) name() string { return string(f) }

func (f listFlag) define(usage string, aliases ...string) *cli.StringSliceFlag {
	return &cli.StringSliceFlag{Name: f.name(), Usage: usage, Aliases: aliases}
}

// parsedFlag is a flag whose text is converted to a T.
type parsedFlag[T any] struct {
	text  textFlag
	parse func(flag, text string) (T, error)
}

func newParsedFlag[T any](name textFlag, parse func(flag, text string) (T, error)) parsedFlag[T] {
	return parsedFlag[T]{text: name, parse: parse}
}

func (f parsedFlag[T]) name() string { return f.text.name() }

// define returns a flag that rejects an invalid value before the command runs. It validates in an action
// because the flag package would reduce the error of a flag.Value to its text, losing the code and hints.
func (f parsedFlag[T]) define(usage string, aliases ...string) *cli.StringFlag {
	defined := f.text.define(usage, aliases...)
	defined.Action = func(c *cli.Context, text string) error {
		if text == "" && slices.ContainsFunc(defined.EnvVars, isEmptyVariable) {
			return nil
		}
		_, err := f.parse("--"+f.name(), text)
		return cmp.Or(err, warnOfDoubt(c, f.name(), text))
	}
	return defined
}

// warnOfDoubt prints a warning if the value of a flag is a likely mistake.
func warnOfDoubt(c *cli.Context, flag, text string) error {
	doubt := input.Doubt(flag, text)
	if doubt == "" {
		return nil
	}
	_, err := io.WriteString(c.App.ErrWriter, plain("warning: "+doubt))
	return err
}

// value returns the flag's value, or the zero value if the flag was not given.
func (f parsedFlag[T]) value(c *cli.Context) (value T) {
	if text := f.text.value(c); text != "" {
		value, _ = f.parse("--"+f.name(), text) // validated by the action in define
	}
	return value
}

// optional returns the flag's value, or nil if the flag was not given.
func (f parsedFlag[T]) optional(c *cli.Context) *T {
	if f.text.value(c) == "" {
		return nil
	}
	return new(f.value(c))
}

// withEnv makes f read an environment variable when it is not on the command line.
func withEnv(variable string, f *cli.StringFlag) *cli.StringFlag {
	f.EnvVars = []string{variable}
	return f
}

// withDefault sets the value that f has when it is not given.
func withDefault(value string, f *cli.StringFlag) *cli.StringFlag {
	f.Value = value
	return f
}

// isEmptyVariable reports whether an environment variable is set to the empty string.
func isEmptyVariable(name string) bool {
	value, set := os.LookupEnv(name)
	return set && value == ""
}

func (s *session) given(f namedFlag) bool           { return s.line.IsSet(f.name()) }
func (s *session) has(f boolFlag) bool              { return f.value(s.line) }
func (s *session) text(f textFlag) string           { return f.value(s.line) }
func (s *session) many(f listFlag) []string         { return s.line.StringSlice(f.name()) }
func (s *session) number(f parsedFlag[int64]) int64 { return f.value(s.line) }

// seconds returns the value of a duration flag in whole seconds, or 0 if it was not given.
func (s *session) seconds(f parsedFlag[time.Duration]) int64 {
	return int64(f.value(s.line) / time.Second)
}
