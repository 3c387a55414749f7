package main

import (
	"embed"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

//go:embed assets
var assets embed.FS

// supportFile is a file that generate prints.
type supportFile struct {
	name     string
	argument string // its syntax; empty if the file needs none
	about    string
	print    func(*session) error
}

func supportFiles() []supportFile {
	asset := func(file string) func(*session) error {
		return func(s *session) error { return s.asset(file) }
	}
	return []supportFile{
		{"completion", "bash|zsh|fish", "a shell completion script", printCompletion},
		{"man", "", "the manual page btrmesh(8)", runManual},
		{"samba", "SHARE", "the set-up for Previous Versions of a share or replica in Windows", printSamba},
		{"config", "", "a sample for /etc/btrmesh/config.toml", asset("config.toml")},
		{"systemd", "", "the unit /etc/systemd/system/btrmesh.service", asset("btrmesh.service")},
		{
			"systemd-disk", "",
			"the unit /etc/systemd/system/btrmesh-disk@.service; enable btrmesh-disk@LABEL to copy to a disk when it is plugged in",
			asset("btrmesh-disk@.service"),
		},
		{"sysctl", "", "larger socket buffers, for /etc/sysctl.d/60-btrmesh.conf", asset("sysctl.conf")},
		{"sysusers", "", "the groups btrmesh and btrmesh-admin, for /etc/sysusers.d/btrmesh.conf", asset("sysusers.conf")},
		{"firewalld", "", "the service /etc/firewalld/services/btrmesh.xml", asset("firewalld.xml")},
		{"ufw", "", "the application profile /etc/ufw/applications.d/btrmesh", asset("ufw")},
		{"alerts", "", "Prometheus alerting rules", asset("alerts.yml")},
		{"grafana", "", "a Grafana dashboard", asset("grafana.json")},
	}
}

// generateCommand prints the support files of an installation. The packages are built from its output.
func generateCommand() command {
	var names []helpEntry
	for _, f := range supportFiles() {
		names = append(names, helpEntry{strings.TrimSpace(f.name + " " + f.argument), f.about})
	}
	return leaf{
		name: "generate", args: []string{"NAME", "[ARGUMENT]"}, check: checkGenerate, run: runGenerate,
		help: commandDoc{
			summary:  "Print a file for a manual installation",
			choices:  names,
			examples: []string{"btrmesh generate systemd", "btrmesh generate completion bash", "btrmesh generate samba photos"},
		},
	}.command()
}

func findSupportFile(name string) (supportFile, error) {
	all := supportFiles()
	if i := slices.IndexFunc(all, func(f supportFile) bool { return f.name == name }); i >= 0 {
		return all[i], nil
	}
	near := problem.Nearest(name, each(all, func(f supportFile) string { return f.name }))
	return supportFile{}, fail.UnknownCommand("generate "+name, near, hint.Generate.Help())
}

func checkGenerate(c *cli.Context) error {
	f, err := findSupportFile(c.Args().First())
	switch {
	case err != nil:
		return err
	case f.argument != "" && c.NArg() == 1:
		return withUsage(c, problem.Usage("generate %s needs %s.", f.name, f.argument))
	case f.argument == "" && c.NArg() > 1:
		return withUsage(c, problem.Usage("generate %s does not take %q.", f.name, c.Args().Get(1)))
	}
	return nil
}

func runGenerate(s *session) error {
	f, err := findSupportFile(s.arg(0))
	if err != nil {
		return err
	}
	return f.print(s)
}

func (s *session) asset(name string) error {
	text, err := assets.ReadFile("assets/" + name)
	if err != nil {
		return err
	}
	return s.print(string(text))
}

func printSamba(s *session) error {
	a, err := call(s, control.RouteSamba, control.SambaRequest{Share: s.arg(1)})
	switch {
	case err != nil:
		return err
	case s.json:
		return s.raw(a.Raw)
	}
	return s.print(say.SambaScript(a.Value))
}

func printCompletion(s *session) error {
	shell := s.arg(1)
	if !slices.Contains([]string{"bash", "zsh", "fish"}, shell) {
		return withUsage(s.line, problem.Usage("unsupported shell %q; use bash, zsh or fish.", shell))
	}
	return s.asset("completion." + shell)
}
