package main

import (
	"cmp"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/durable"
	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
)

func serviceCommand() command {
	return group("service",
		commandDoc{summary: "Turn replication on or off on this appliance"},
		leaf{
			name: "on", dry: true, run: runService,
			help: commandDoc{
				summary:  "Turn replication on",
				examples: []string{"sudo btrmesh service on"},
			},
		},
		leaf{
			name: "off", dry: true, run: runService,
			flags: []cli.Flag{flagNow.define("no effect, because transfers always stop")},
			help: commandDoc{
				summary:  "Stop all transfers, and refuse incoming ones",
				details:  "The daemon keeps running. A transfer resumes from its checkpoint when the service is on again.",
				examples: []string{"sudo btrmesh service off"},
			},
		})
}

func runService(s *session) error {
	req := control.SetService{On: s.line.Command.Name == "on", Dry: s.dry}
	return ask(s, control.RouteService, req, func(c control.ServiceChange) []string {
		runs := "New runs do not start, and incoming runs are refused."
		switch {
		case c.Unchanged && c.On:
			return []string{"The replication service is already on."}
		case c.On:
			return []string{"✓ replication service on. Tasks that are due start now."}
		case c.Unchanged && c.CancelledRuns == 0:
			return []string{"The replication service is already off."}
		case c.CancelledRuns > 0:
			runs = "Paused " + quantity.Count(c.CancelledRuns, "run") + ". " + runs
		}
		return []string{"✓ replication service off. " + runs}
	})
}

// serviceWord names the state of the replication service.
func serviceWord(on bool) string {
	if on {
		return "service on"
	}
	return "service off"
}

func webCommand() command {
	return group("web",
		commandDoc{summary: "Configure access to the web UI"},
		leaf{
			name: "setup", run: runWebSetup,
			help: commandDoc{
				summary: "Open the web UI to the network, and print a link that asks for a new password",
				details: "The link works once, within 15 minutes. It also replaces a forgotten password. " +
					"An address from the configuration file stays as it is.",
				examples: []string{"sudo btrmesh web setup"},
			},
		},
		leaf{
			name: "url", run: runWebURL,
			help: commandDoc{
				summary:  "Print a single-use login link that is valid for one minute",
				details:  "For a loopback address, it also explains how to connect from another machine.",
				examples: []string{"sudo btrmesh web url"},
			},
		},
		leaf{
			name: "password", run: runWebPassword,
			help: commandDoc{
				summary:  "Set the password of the web UI",
				details:  "The password is read from the terminal or from stdin. All sessions are logged out.",
				examples: []string{"sudo btrmesh web password"},
			},
		},
		leaf{
			name: "listen", args: []string{"ADDR:PORT"}, run: runWebListen,
			help: commandDoc{
				summary: "Set the address of the web UI, or turn it off",
				details: "Set a password before you use an address that other machines can reach. " +
					"Unlike web setup, this accepts clients from every network, also the internet. " +
					"The command is refused if the configuration file sets web.listen.",
				examples: []string{"sudo btrmesh web listen 0.0.0.0:8485", "sudo btrmesh web listen off"},
			},
		})
}

func runWebSetup(s *session) error {
	return ask(s, control.RouteWebSetup, control.None{}, func(l control.WebLink) []string {
		reach := "✓ the web UI is open to the network."
		if l.IsLocal {
			reach = "The configuration file keeps the web UI on this machine; see web.listen."
		}
		intro := []string{reach, "Open this link within 15 minutes, and choose a password:"}
		return append(intro, webAddressLines("  "+l.URL, l.Fingerprint)...)
	})
}

func runWebURL(s *session) error {
	var advice []string
	err := ask(s, control.RouteWebLink, control.None{}, func(l control.WebLink) []string {
		advice = remoteAccessLines(l.URL)
		return webAddressLines(l.URL, l.Fingerprint)
	})
	if err != nil || s.json {
		return err
	}
	return s.note(advice...)
}

// remoteAccessLines explains how to open a loopback link on another machine. It returns nil for other links.
func remoteAccessLines(link string) []string {
	u, err := url.Parse(link)
	if err != nil || !net.ParseIP(u.Hostname()).IsLoopback() {
		return nil
	}
	host, _ := os.Hostname()
	return []string{
		"This link works once, within a minute, on this machine. To connect from another one, either",
		"  forward the port there, then open the link: " + shell.Command("ssh -L %s %s", u.Port()+":"+u.Host, cmp.Or(host, "HOST")),
		"  " + hint.WebSetup.Intro("or listen on the network").String(),
		"  or put the address of your reverse proxy in place of " + u.Scheme + "://" + u.Host,
	}
}

func runWebListen(s *session) error {
	return ask(s, control.RouteWebListen, control.SetWebListen{Listen: s.arg(0)}, func(a control.WebAccess) []string {
		if a.URL == "" {
			return []string{"✓ the web UI is off."}
		}
		return webAddressLines("✓ the web UI is at "+a.URL, a.Fingerprint)
	})
}

// webAddressLines returns the address of the web UI and, with TLS, the fingerprint to check in the browser.
func webAddressLines(where, fingerprint string) []string {
	if fingerprint == "" {
		return []string{where}
	}
	return []string{
		where, "The certificate is self-signed, so your browser will show a warning. Its SHA-256 fingerprint is:",
		"  " + fingerprint,
	}
}

func runWebPassword(s *session) error {
	password, err := s.hiddenInput("Password")
	if err != nil {
		return err
	}
	return ask(s, control.RouteWebPassword, control.SetWebPassword{Password: password}, func(a control.WebAccess) []string {
		lines := []string{"✓ web UI password set. All sessions were logged out."}
		if strings.HasPrefix(a.URL, "http:") {
			lines = append(lines, "  "+hint.WebSetup.Intro("The web UI is local only. To open it to your network").String())
		}
		return lines
	})
}

func metricsCommand() command {
	return leaf{
		name: "metrics", slow: true, run: runMetrics,
		flags: []cli.Flag{flagWrite.define("write atomically to `FILE`, for the node exporter's textfile collector")},
		help: commandDoc{
			summary: "Print Prometheus metrics",
			details: "To serve them over HTTP, set metrics.listen in the configuration file.",
			examples: []string{
				"btrmesh metrics",
				"sudo btrmesh metrics --write /var/lib/prometheus/node-exporter/btrmesh.prom",
			},
		},
	}.command()
}

// runtimeMetric matches the lines of the Go and process metrics, which conflict with the node exporter's own.
var runtimeMetric = regexp.MustCompile(`(?m)^(# (HELP|TYPE) )?(go|process)_.*\n`)

func runMetrics(s *session) error {
	a, err := call(s, control.RouteMetrics, control.None{})
	switch {
	case err != nil:
		return err
	case s.text(flagWrite) != "":
		return durable.WriteFile(s.text(flagWrite), []byte(runtimeMetric.ReplaceAllString(a.Value, "")), 0o644)
	case s.json:
		return s.raw(a.Raw)
	}
	return s.print(a.Value)
}
