package main

import (
	"embed"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

//go:embed assets
var assets embed.FS

// generateCommand prints the support files of an installation. The packages are built from its output.
func generateCommand() command {
	asset := func(name, file string, help commandDoc) leaf {
		return leaf{name: name, help: help, run: func(s *session) error { return s.asset(file) }}
	}
	return group("generate",
		commandDoc{summary: "Print files for a manual installation"},
		leaf{
			name: "completion", args: []string{"bash|zsh|fish"}, run: runCompletion,
			help: commandDoc{
				summary:  "Print a shell completion script",
				examples: []string{"btrmesh generate completion bash"},
			},
		},
		leaf{
			name: "man", run: runManual,
			help: commandDoc{
				summary:  "Print the manual page btrmesh(8)",
				examples: []string{"btrmesh generate man"},
			},
		},
		leaf{
			name: "samba", args: []string{"SHARE"}, run: runGenerateSamba,
			help: commandDoc{
				summary:  "Print the set-up for Previous Versions of a share or replica in Windows",
				examples: []string{"btrmesh generate samba photos"},
			},
		},
		asset("config", "config.toml", commandDoc{
			summary:  "Print a sample configuration file",
			details:  "Install it as /etc/btrmesh/config.toml.",
			examples: []string{"btrmesh generate config"},
		}),
		asset("systemd", "btrmesh.service", commandDoc{
			summary:  "Print the systemd unit",
			details:  "Install it as /etc/systemd/system/btrmesh.service.",
			examples: []string{"btrmesh generate systemd"},
		}),
		asset("systemd-disk", "btrmesh-disk@.service", commandDoc{
			summary:  "Print the systemd unit that copies to a disk when it is plugged in",
			details:  "Install it as /etc/systemd/system/btrmesh-disk@.service, and enable btrmesh-disk@LABEL.",
			examples: []string{"btrmesh generate systemd-disk"},
		}),
		asset("sysctl", "sysctl.conf", commandDoc{
			summary:  "Print sysctl settings for larger socket buffers",
			details:  "Install them as /etc/sysctl.d/60-btrmesh.conf.",
			examples: []string{"btrmesh generate sysctl"},
		}),
		asset("sysusers", "sysusers.conf", commandDoc{
			summary:  "Print the definitions of the btrmesh and btrmesh-admin groups",
			details:  "Install them as /etc/sysusers.d/btrmesh.conf.",
			examples: []string{"btrmesh generate sysusers"},
		}),
		asset("firewalld", "firewalld.xml", commandDoc{
			summary:  "Print a firewalld service",
			details:  "Install it as /etc/firewalld/services/btrmesh.xml.",
			examples: []string{"btrmesh generate firewalld"},
		}),
		asset("ufw", "ufw", commandDoc{
			summary:  "Print a ufw application profile",
			details:  "Install it as /etc/ufw/applications.d/btrmesh.",
			examples: []string{"btrmesh generate ufw"},
		}),
		asset("alerts", "alerts.yml", commandDoc{
			summary:  "Print Prometheus alerting rules",
			examples: []string{"btrmesh generate alerts"},
		}),
		asset("grafana", "grafana.json", commandDoc{
			summary:  "Print a Grafana dashboard",
			examples: []string{"btrmesh generate grafana"},
		}))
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
