package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/mesh/core/control"
)

// completionFlag is the last argument of a completion request from a shell.
const completionFlag = "--generate-bash-completion"

// complete prints the candidates for the word that follows line. If the last word of line begins with a dash, they are
// the values of that flag, or else the names of all flags.
//
// It parses line with a tree whose actions only print. The library's own completion runs the command if a word is "--".
func complete(ctx context.Context, w io.Writer, line []string) error {
	flag := ""
	if last := len(line) - 1; strings.HasPrefix(line[last], "-") && !slices.Contains(line[:last], "--") {
		flag = line[last]
		line = line[:last]
	}
	line = slices.DeleteFunc(slices.Clone(line), func(word string) bool { return word == "-h" || word == "--help" })

	root := rootTopic()
	for _, t := range append(root.descendants(), root) {
		t.Before = nil
		t.Action = func(c *cli.Context) error {
			for _, word := range t.candidates(c, flag) {
				if _, err := fmt.Fprintln(w, word); err != nil {
					return err
				}
			}
			return nil
		}
	}
	app := newApp(root)
	ordered, err := reorder(app, line)
	if err != nil {
		return err
	}
	return app.RunContext(ctx, ordered)
}

// candidates returns subcommands, flags, fixed values, or names from the daemon. It omits the names if the daemon is slow
// or denies access.
func (t topic) candidates(c *cli.Context, flag string) []string {
	var words []string
	switch {
	case flag != "" && t.isGroup():
		words = afterFlag(globalFlags(), strings.TrimLeft(flag, "-"))
	case flag != "":
		words = afterFlag(t.Flags, strings.TrimLeft(flag, "-"))
	case t.isGroup():
		words = t.childNames(c.Args().Slice())
	case t.path == "help":
		words = rootTopic().childNames(c.Args().Slice())
	case len(t.doc.choices) > 0:
		words = t.choicesAfter(c.Args().Slice())
	default:
		syntax := leaf{args: strings.Fields(t.ArgsUsage)}
		if c.NArg() < len(syntax.args) || syntax.isVariadic() {
			words = strings.Split(syntax.argName(c.NArg()), "|")
		}
	}
	var candidates []string
	for _, word := range words {
		if isPlaceholder := word != strings.ToLower(word); isPlaceholder {
			candidates = append(candidates, completeNames(c, word)...)
		} else {
			candidates = append(candidates, word)
		}
	}
	return candidates
}

// choicesAfter returns the values of NAME or, once that is given, those of its own argument.
func (t topic) choicesAfter(given []string) (words []string) {
	for _, choice := range t.doc.choices {
		name, argument, hasArgument := strings.Cut(choice.term, " ")
		switch {
		case len(given) == 0:
			words = append(words, name)
		case len(given) == 1 && given[0] == name && hasArgument:
			return strings.Split(argument, "|")
		}
	}
	return words
}

// childNames returns the subcommands of the command that path names below t, or nil if there is none.
func (t topic) childNames(path []string) []string {
	found, err := t.find(path)
	if err != nil {
		return nil
	}
	return each(found.Subcommands, func(c *cli.Command) string { return c.Name })
}

// afterFlag returns the placeholder or the choices for the value of the flag typed. If typed is incomplete or
// takes no value, it returns all flag names.
func afterFlag(flags []cli.Flag, typed string) []string {
	var all []string
	for _, f := range flags {
		shown, ok := f.(cli.DocGenerationFlag)
		if ok && shown.TakesValue() && slices.Contains(f.Names(), typed) {
			return strings.FieldsFunc(placeholder(shown.GetUsage()), func(r rune) bool { return r == '|' })
		}
		all = append(all, "--"+f.Names()[0])
	}
	return all
}

// completeNames asks the daemon for the names that can replace the placeholder kind, such as TASK.
func completeNames(c *cli.Context, kind string) []string {
	list := map[string]struct{ path, name string }{
		"APPLIANCE": {control.RouteAppliances.Path, "name"},
		"POOL":      {control.RoutePools.Path + "?all=true", "pool"},
		"SHARE":     {control.RouteShares.Path, "share"},
		"TASK":      {control.RouteTasks.Path, "task"},
		"POLICY":    {control.RoutePolicies.Path, "policy"},
		"REPLICA":   {control.RouteReplicas.Path, "replica"},
	}[kind]
	if list.path == "" {
		return nil
	}
	route := control.Route[struct{}, []map[string]any]{Method: "GET", Path: list.path}
	client := control.NewClient(flagSocket.value(c), 300*time.Millisecond) // short, because the user is typing
	a, err := control.Call(c.Context, client, route, struct{}{})
	if err != nil {
		return nil
	}
	names := each(a.Value, func(item map[string]any) string { return fmt.Sprint(item[list.name]) })
	slices.Sort(names)
	return slices.Compact(names)
}
