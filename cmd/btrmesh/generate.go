package main

import (
	"embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

//go:embed assets
var assets embed.FS

// generateCommand prints the support files of an installation. The packages are built from its output.
func generateCommand() *cli.Command {
	asset := func(name, file string) leaf {
		return leaf{name: name, run: func(s *session) error { return s.asset(file) }}
	}
	return group("generate",
		leaf{name: "completion", args: []string{"bash|zsh|fish"}, run: runCompletion},
		leaf{name: "man", run: runManual},
		leaf{name: "samba", args: []string{"SHARE"}, run: runGenerateSamba},
		asset("config", "config.toml"),
		asset("systemd", "btrmesh.service"),
		asset("systemd-disk", "btrmesh-disk@.service"),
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

func runGenerateSamba(s *session) error {
	a, err := call(s, control.RouteSamba, control.SambaRequest{Share: s.arg(0)})
	switch {
	case err != nil:
		return err
	case s.json:
		return s.raw(a.Raw)
	}
	return s.print(say.SambaScript(a.Value))
}

func runCompletion(s *session) error {
	shell := s.arg(0)
	if !slices.Contains([]string{"bash", "zsh", "fish"}, shell) {
		return withUsage(s.line, problem.Usage("unsupported shell %q; use bash, zsh or fish.", shell))
	}
	return s.asset("completion." + shell)
}

// complete prints completion candidates: flags, fixed values, or names from the daemon. It omits the names if
// the daemon is slow or denies access.
func (l leaf) complete(c *cli.Context) {
	line := lineOf(c) // its last word is completionFlag
	var words []string
	if last := line[max(0, len(line)-2)]; strings.HasPrefix(last, "-") {
		words = afterFlag(c.Command.Flags, strings.TrimLeft(last, "-"))
	} else if c.NArg() < len(l.args) || l.isVariadic() {
		words = strings.Split(l.argName(c.NArg()), "|")
	}
	for _, word := range words {
		if word == strings.ToLower(word) {
			_, _ = fmt.Fprintln(c.App.Writer, word) // completion cannot report errors
			continue
		}
		for _, name := range completeNames(c, word) {
			_, _ = fmt.Fprintln(c.App.Writer, name)
		}
	}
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
