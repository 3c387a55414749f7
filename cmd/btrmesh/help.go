package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
)

// helpWidth is the column at which help text wraps.
const helpWidth = 80

// topic is a command together with its position in the command tree.
type topic struct {
	command
	path string // such as "task add"; empty for the root
}

// rootTopic builds the command tree.
func rootTopic() topic {
	return topic{command: parentOf("", commandDoc{summary: appSummary, details: appDetails}, commands())}
}

func (t topic) isGroup() bool    { return len(t.Subcommands) > 0 }
func (t topic) fullName() string { return strings.TrimSpace("btrmesh " + t.path) }

func (t topic) child(c command) topic {
	return topic{c, strings.TrimSpace(t.path + " " + c.Name)}
}

// descendants returns all commands below t, each group before its subcommands.
func (t topic) descendants() []topic {
	var all []topic
	for _, c := range t.children {
		all = append(append(all, t.child(c)), t.child(c).descendants()...)
	}
	return all
}

// find returns the command that words name, starting at t.
func (t topic) find(words []string) (topic, error) {
	for _, word := range words {
		next := slices.IndexFunc(t.children, func(c command) bool { return c.HasName(word) })
		if next < 0 {
			if slices.ContainsFunc(t.doc.choices, func(e helpEntry) bool { return e.name() == word }) {
				return t, nil
			}
			return t, t.unknown(word)
		}
		t = t.child(t.children[next])
	}
	return t, nil
}

// unknown returns the error for a word that names no subcommand of t. It suggests a similar one, or the command of that name elsewhere.
func (t topic) unknown(word string) error {
	var names []string
	for _, c := range t.children {
		names = append(names, c.Names()...)
	}
	near := problem.Nearest(word, names)
	elsewhere := seq.Filter(rootTopic().descendants(), func(other topic) bool { return other.Name == word })
	switch {
	case t.path == "" && len(elsewhere) == 1:
		near = elsewhere[0].path
	case near == "" && rootTopic().Command.Command(word) != nil:
		near = "btrmesh " + word
	}
	return fail.UnknownCommand(strings.TrimSpace(t.path+" "+word), near, hint.Line(strings.Fields(t.path)).Help())
}

// description returns the details of t, followed by the syntax of its operand.
func (t topic) description() string {
	sentences := []string{t.doc.details}
	if strings.HasPrefix(t.ArgsUsage, "TASK") || t.path == "task" {
		sentences = append(sentences, taskSyntax)
	}
	if t.ArgsUsage == "REPLICA" || t.path == "replica" {
		sentences = append(sentences, replicaSyntax)
	}
	return strings.TrimSpace(strings.Join(sentences, " "))
}

func (t topic) synopsis() string {
	if t.isGroup() {
		return t.fullName() + " COMMAND [FLAGS]"
	}
	return strings.TrimSpace(t.fullName()+" "+t.UsageText) + " [FLAGS]"
}

func (t topic) examples() []string {
	if t.isGroup() {
		return t.child(t.children[0]).examples()
	}
	return t.doc.examples
}

// helpEntry is a row in a list of commands or flags.
type helpEntry struct{ term, text string }

// name returns the first word of the term.
func (e helpEntry) name() string {
	name, _, _ := strings.Cut(e.term, " ")
	return name
}

// line formats e with its term padded to width.
func (e helpEntry) line(width int) string {
	term := fmt.Sprintf("  %-*s  ", width, e.term)
	return term + wrap(e.text, len(term))
}

// ownFlags describes the flags of t that are not global.
func (t topic) ownFlags() []helpEntry {
	return describeFlags(t.Flags[:max(0, len(t.Flags)-len(globalFlags()))])
}

func describeFlags(flags []cli.Flag) []helpEntry {
	var entries []helpEntry
	for _, f := range flags {
		e := helpEntry{term: "--" + strings.Join(f.Names(), ", -")}
		if f, ok := f.(cli.DocGenerationFlag); ok {
			e.term = strings.TrimSpace(e.term + " " + placeholder(f.GetUsage()))
			e.text = strings.ReplaceAll(f.GetUsage(), "`", "")
			if f.GetValue() != "" {
				e.text += " (default: " + f.GetValue() + ")"
			}
			for _, variable := range f.GetEnvVars() {
				e.text += " (env: " + variable + ")"
			}
		}
		entries = append(entries, e)
	}
	return entries
}

// placeholder returns the name of a flag's value, which its usage text puts in backquotes.
func placeholder(usage string) string {
	_, rest, _ := strings.Cut(usage, "`")
	name, _, _ := strings.Cut(rest, "`")
	return name
}

// help returns the output of --help.
func (t topic) help() string {
	if t.path == "" {
		return t.overview()
	}
	text := t.Usage + "\n\nUsage:\n  " + t.synopsis() + "\n"
	if t.description() != "" {
		text += "\n" + wrap(t.description(), 0) + "\n"
	}
	var subcommands []helpEntry
	for _, c := range t.children {
		subcommands = append(subcommands, helpEntry{strings.Join(c.Names(), ", "), c.Usage})
	}
	return text + helpSection("Commands", subcommands) + helpSection("Names", t.doc.choices) +
		"\nExamples:\n  " + strings.Join(t.examples(), "\n  ") + "\n" +
		helpSection("Flags", t.ownFlags()) +
		helpSection("Global flags", describeFlags(globalFlags()))
}

// helpSection lays out entries in two columns. It returns "" if there are none.
func helpSection(title string, entries []helpEntry) string {
	if len(entries) == 0 {
		return ""
	}
	width := 0
	for _, e := range entries {
		width = max(width, len(e.term))
	}
	lines := each(entries, func(e helpEntry) string { return e.line(width) })
	return "\n" + title + ":\n" + strings.Join(lines, "\n") + "\n"
}

// wrap breaks text that starts at column indent into lines of at most helpWidth columns.
func wrap(text string, indent int) string {
	var lines []string
	for word := range strings.FieldsSeq(text) {
		if last := len(lines) - 1; last >= 0 && indent+len(lines[last])+len(word) < helpWidth {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, "\n"+strings.Repeat(" ", indent))
}

func helpCommand() command {
	return leaf{
		name: "help", args: []string{"[COMMAND]", "[SUBCOMMAND]"}, local: true, run: runHelp,
		flags: []cli.Flag{flagAll.define("list all commands and the global flags")},
		help: commandDoc{
			summary:  "Show help for a command",
			examples: []string{"btrmesh help task add", "btrmesh help --all"},
		},
	}.command()
}

func runHelp(s *session) error { return printHelp(s.out.w, s.args(), s.has(flagAll)) }

// helpRequest reports whether a line returned by reorder asks for --help, and for which command.
func helpRequest(args []string) (path []string, ok bool) {
	if !slices.Contains(args, "--help") || slices.Contains(args, "--") {
		return nil, false
	}
	words := args[1:]
	return words[:slices.IndexFunc(words, isFlag)], true
}

// printHelp prints the help of the command at path. all selects the long form of the top-level help.
func printHelp(w io.Writer, path []string, all bool) error {
	t, err := rootTopic().find(path)
	if err != nil {
		return err
	}
	text := t.help()
	if all && t.path == "" {
		text = t.fullHelp()
	}
	_, err = io.WriteString(w, text)
	return err
}
