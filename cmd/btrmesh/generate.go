package main

import (
	"embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/mesh/control"
)

//go:embed assets
var assets embed.FS

// generateCommand prints what an installation has beside the program. The packages are made of it.
func generateCommand() *cli.Command {
	asset := func(name, file string) leaf {
		return leaf{name: name, run: func(s *session) error { return s.asset(file) }}
	}
	return group("generate",
		leaf{name: "completion", args: []string{"bash|zsh|fish"}, run: runCompletion},
		leaf{name: "man", run: runManual},
		asset("config", "config.toml"),
		asset("systemd", "btrmesh.service"),
		asset("sysctl", "sysctl.conf"),
		asset("sysusers", "sysusers.conf"),
		asset("firewalld", "firewalld.xml"),
		asset("ufw", "ufw"),
		asset("alerts", "alerts.yml"),
		asset("grafana", "grafana.json"))
}

func (s *session) asset(name string) error {
	text, err := assets.ReadFile("assets/" + name)
	if err != nil {
		return err
	}
	return s.print(string(text))
}

func runCompletion(s *session) error {
	shell := s.arg(0)
	if !slices.Contains([]string{"bash", "zsh", "fish"}, shell) {
		return withUsage(s.line, control.Usage("unsupported shell %q; use bash, zsh or fish.", shell))
	}
	return s.asset("completion." + shell)
}

// complete prints what may stand next on a line that is not finished: flags, the words that
// an argument or flag can be, or names that the daemon knows. A daemon that does not answer in
// time, or does not let this user ask, has none.
func (l leaf) complete(c *cli.Context) {
	line := lineOf(c) // its last word is completionFlag
	var words []string
	if last := line[max(0, len(line)-2)]; strings.HasPrefix(last, "-") {
		words = afterFlag(c.Command.Flags, strings.TrimLeft(last, "-"))
	} else if c.NArg() < len(l.args) {
		words = strings.Split(strings.Trim(l.args[c.NArg()], "[]"), "|")
	}
	for _, word := range words {
		if word == strings.ToLower(word) {
			_, _ = fmt.Fprintln(c.App.Writer, word) // a shell that went away needs none
			continue
		}
		for _, name := range known(c, word) {
			_, _ = fmt.Fprintln(c.App.Writer, name)
		}
	}
}

// afterFlag returns what the help of a flag calls its value, and of one that takes none, or is
// not typed in full, the flags that there are.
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

// known asks the daemon for the names that an argument called kind can be.
func known(c *cli.Context, kind string) []string {
	list := map[string]struct{ path, name string }{
		"APPLIANCE": {control.RouteAppliances.Path, "name"},
		"POOL":      {control.RoutePools.Path + "?all=true", "pool"},
		"SHARE":     {control.RouteShares.Path, "share"},
		"TASK":      {control.RouteTasks.Path, "task"},
		"REPLICA":   {control.RouteReplicas.Path, "replica"},
	}[kind]
	if list.path == "" {
		return nil
	}
	route := control.Route[struct{}, []map[string]any]{Method: "GET", Path: list.path}
	client := control.NewClient(flagSocket.value(c), 300*time.Millisecond) // a person waits who types
	a, err := control.Call(c.Context, client, route, struct{}{})
	if err != nil {
		return nil
	}
	names := each(a.Value, func(item map[string]any) string { return fmt.Sprint(item[list.name]) })
	slices.Sort(names)
	return slices.Compact(names)
}
