package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/text/say"
)

// reorder moves flags before arguments and puts the arguments after "--", because the library stops parsing
// flags at the first argument. Global flags may appear anywhere. A flag without its value is a usage error.
func reorder(app *cli.App, args []string) ([]string, error) {
	if len(args) == 0 {
		return args, nil
	}
	at := &cli.Command{Subcommands: app.Commands}   // the deepest command so far
	line, help, unknown := args[:1:1], false, false // unknown: a word should be a command but is not
	var common, options, arguments []string         // common: global flags before the last command word
	for rest := args[1:]; len(rest) > 0; {
		word, taken := rest[0], 1
		if word == "--version" && len(line) == 1 {
			word = "version"
		}
		next := slices.IndexFunc(at.Subcommands, func(c *cli.Command) bool { return c.HasName(word) })
		switch {
		case word == "--":
			arguments, taken = append(arguments, rest[1:]...), len(rest)
		case word == "-h", word == "--help":
			help = true
		case next >= 0 && !unknown:
			at, line = at.Subcommands[next], append(line, word)
		case !isFlag(word):
			unknown = unknown || len(at.Subcommands) > 0
			arguments = append(arguments, word)
		default:
			known, words, err := takeFlag(at, rest)
			if err != nil {
				return nil, err
			}
			taken = words
			if known && len(at.Subcommands) > 0 {
				common = append(common, rest[:taken]...)
			} else {
				options = append(options, rest[:taken]...)
			}
		}
		rest = rest[taken:]
	}
	if len(at.Subcommands) == 0 {
		options = append(common, options...)
	}
	if !unknown { // report an unknown command in preference to its flags
		line = append(line, options...)
	}
	switch {
	case help:
		line = append(line, "--help")
	case len(arguments) > 0:
		line = append(append(line, "--"), arguments...)
	}
	return line, nil
}

// isFlag distinguishes a flag from a name that begins with a dash, such as -docs@nas-a.
func isFlag(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	return len(name) > 1 && name[0] == '-' && !strings.ContainsAny(name, "@:/. ")
}

// takeFlag reports whether rest[0] is a global flag or a flag of at, and how many words it occupies.
func takeFlag(at *cli.Command, rest []string) (known bool, words int, err error) {
	flags := at.Flags
	if len(at.Subcommands) > 0 {
		flags = globalFlags()
	}
	name, _, hasValue := strings.Cut(strings.TrimLeft(rest[0], "-"), "=")
	i := slices.IndexFunc(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
	if i < 0 || hasValue {
		return i >= 0, 1, nil
	}
	if _, isBool := flags[i].(*cli.BoolFlag); isBool {
		return true, 1, nil
	}
	if len(rest) < 2 || strings.HasPrefix(rest[1], "--") {
		return true, 0, problem.Usage("%s needs a value.", rest[0])
	}
	return true, 2, nil
}

// needsCommand is the action of the root and of groups: reaching it means that
// a command is missing or unknown.
func needsCommand(c *cli.Context) error {
	name, fix := c.Args().First(), helpHint(c)
	if name == "" {
		e := problem.Usage("%s needs a command.", c.Command.HelpName)
		e.Facts = phrase.Each(each(c.Command.Subcommands,
			func(child *cli.Command) string { return fmt.Sprintf("%-10s %s", child.Name, child.Usage) }))
		if commandPath(c) == "" {
			e.Facts = phrase.Each(overviewLines())
		}
		return e.Hint(fix)
	}
	if commandPath(c) == "task" && slices.Contains([]string{"remove", "rm", "delete"}, name) {
		return fail.NoTaskDelete(cmp.Or(c.Args().Get(1), "TASK"))
	}
	_, err := rootTopic().find(append(strings.Fields(commandPath(c)), name))
	return cmp.Or[error](err, problem.Usage("%s needs a command.", c.Command.HelpName).Hint(fix))
}

func helpHint(c *cli.Context) hint.Hint { return hint.Line(strings.Fields(commandPath(c))).Help() }

// commandPath is the path of the command without the program, "" for the root.
func commandPath(c *cli.Context) string {
	return strings.TrimSpace(strings.TrimPrefix(c.Command.HelpName, "btrmesh"))
}

// usage converts a parse error of the library to a usage error. For an unknown flag, it suggests the closest
// one.
func usage(c *cli.Context, err error, _ bool) error {
	fix := helpHint(c)
	name, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: -")
	if !unknown {
		return problem.Usage("%v.", err).Hint(fix)
	}
	typed := ""
	for _, word := range lineOf(c) {
		if word, _, _ = strings.Cut(word, "="); strings.HasPrefix(word, "-") && strings.TrimLeft(word, "-") == name {
			typed = word
		}
	}
	names := each(c.Command.Flags, func(f cli.Flag) string { return f.Names()[0] })
	near := say.Prefixed("--", problem.Nearest(name, names))
	return fail.UnknownFlag(cmp.Or(commandPath(c), "btrmesh"), typed, near, fix)
}
