package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

// completionFlag ends a line that a shell wants completed.
const completionFlag = "--generate-bash-completion"

// reorder returns args with the leaf's flags before its arguments, and the
// arguments behind "--", which is how the library reads them right. Flags that
// every leaf has may stand anywhere. It returns a usage error for a flag
// without its value.
func reorder(app *cli.App, args []string) ([]string, error) {
	if len(args) == 0 || args[len(args)-1] == completionFlag {
		return args, nil
	}
	at := &cli.Command{Subcommands: app.Commands} // the last command met
	line, help, lost := args[:1:1], false, false  // lost: a word is no command where one is needed
	var common, options, arguments []string       // common: flags met above the leaf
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
		case next >= 0 && !lost:
			at, line = at.Subcommands[next], append(line, word)
		case !isFlag(word):
			lost = lost || len(at.Subcommands) > 0
			arguments = append(arguments, word)
		default:
			known, words, err := takeFlag(at, rest)
			if err != nil {
				return nil, err
			}
			if taken = words; known && len(at.Subcommands) > 0 {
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
	if !lost { // else what is wrong is the command, whatever the flags say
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

// isFlag tells a flag from a name that begins with a dash, such as -docs@nas-a.
func isFlag(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	return len(name) > 1 && name[0] == '-' && !strings.ContainsAny(name, "@:/. ")
}

// takeFlag tells whether the first word of rest is a flag that at, or any leaf, has, and how
// many words it takes with its value.
func takeFlag(at *cli.Command, rest []string) (known bool, words int, err error) {
	flags := at.Flags
	if len(at.Subcommands) > 0 {
		flags = commonFlags()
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
		return true, 0, control.Usage("%s needs a value.", rest[0])
	}
	return true, 2, nil
}

// needsCommand is the action of the root and of groups: reaching it means that
// a command is missing or unknown.
func needsCommand(c *cli.Context) error {
	name, cure := c.Args().First(), c.Command.HelpName+" --help"
	if name == "" {
		e := control.Usage("%s needs a command.", c.Command.HelpName)
		e.Facts = each(c.Command.Subcommands, func(child *cli.Command) string { return fmt.Sprintf("%-10s %s", child.Name, child.Usage) })
		return e.Hint(cure)
	}
	if groupName(c) == "task" && slices.Contains([]string{"remove", "rm", "delete"}, name) {
		return fail.NoTaskDelete(cmp.Or(c.Args().Get(1), "TASK"))
	}
	var names []string
	for _, child := range c.Command.Subcommands {
		names = append(names, child.Names()...)
	}
	full := strings.TrimSpace(groupName(c) + " " + name)
	return fail.UnknownCommand(full, control.Nearest(name, names), cure)
}

// groupName is the path of the command without the program, "" for the root.
func groupName(c *cli.Context) string {
	return strings.TrimSpace(strings.TrimPrefix(c.Command.HelpName, "btrmesh"))
}

// usage turns what the library says of a line into an error of ours, with an unknown flag
// as it was typed and the nearest one there is.
func usage(c *cli.Context, err error, _ bool) error {
	cure := c.Command.HelpName + " --help"
	name, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: -")
	if !unknown {
		return control.Usage("%v.", err).Hint(cure)
	}
	typed := ""
	for _, word := range lineOf(c) {
		if word, _, _ = strings.Cut(word, "="); strings.HasPrefix(word, "-") && strings.TrimLeft(word, "-") == name {
			typed = word
		}
	}
	names := each(c.Command.Flags, func(f cli.Flag) string { return f.Names()[0] })
	near := say.Prefixed("--", control.Nearest(name, names))
	return fail.UnknownFlag(cmp.Or(groupName(c), "btrmesh"), typed, near, cure)
}
