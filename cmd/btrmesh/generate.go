package main

import (
	"embed"
	"slices"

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

