package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const defaultPings = 5

func doctorCommand() command {
	return leaf{
		name: "doctor", args: []string{"[APPLIANCE]"}, slow: true, run: runDoctor, reach: reachEach,
		flags: []cli.Flag{
			flagOnly.define("run and list only these comma-separated `CHECKS`"),
			flagVerbose.define("also list the checks that pass", "v"),
		},
		help: commandDoc{
			summary: "Diagnose problems and suggest fixes",
			details: "With APPLIANCE, that appliance also runs checks from its side. The exit code is 12 if a check " +
				"fails.",
			examples: []string{"btrmesh doctor", "btrmesh doctor nas-b --only reach,clock"},
		},
	}.command()
}

// runDoctor prints the results of the checks and exits with ExitFaulty if one failed.
func runDoctor(s *session) error {
	var results []string
	err := ask(s, control.RouteDoctor, control.DoctorRequest{Appliance: s.arg(0), Only: s.text(flagOnly)},
		func(checks []control.Check) []string {
			var lines []string
			side := ""
			listsAll := s.has(flagVerbose) || s.given(flagOnly)
			for _, c := range checks {
				results = append(results, c.Result)
				if c.Result == control.CheckOK && !listsAll {
					continue
				}
				if c.Appliance != side {
					side = c.Appliance
					lines = append(lines, "Checks run on "+side+":")
				}
				lines = append(lines, strings.TrimRight(fmt.Sprintf("%-5s %-12s %s", c.Result, c.Name, c.Text), " "))
				lines = append(lines, each(c.Fixes.Strings(), func(fix string) string { return "        fix: " + fix })...)
			}
			return append(lines, say.Tally(len(checks), "check", results))
		})
	if err == nil && slices.Contains(results, control.CheckFail) {
		return exitError(problem.ExitFaulty)
	}
	return err
}

func pingCommand() command {
	return leaf{
		name: "ping", args: []string{"APPLIANCE"}, run: runPing,
		flags: []cli.Flag{
			flagCount.define("send `N` pings (default: 5)", "c"),
			flagData.define("measure QUIC and TCP throughput for 2 seconds each"),
		},
		help: commandDoc{
			summary:  "Measure latency or throughput to an appliance",
			examples: []string{"btrmesh ping nas-b", "sudo btrmesh ping nas-b --data"},
		},
	}.command()
}

// runPing pings once per second. It continues after an unanswered ping and fails at the end. Any other error
// stops it immediately.
func runPing(s *session) error {
	req := control.ApplianceRequest{Appliance: s.arg(0)}
	if s.has(flagData) {
		return ask(s, control.RouteThroughput, req, s.laneLines)
	}
	total, lost := cmp.Or(s.number(flagCount), defaultPings), int64(0)
	for i := range total {
		if i > 0 && !s.pause(time.Second) {
			return exitError(problem.ExitInterrupted)
		}
		err := ask(s, control.RoutePing, req, func(p control.Ping) []string {
			who := fmt.Sprintf("%s (%s)", p.Appliance, shortID(p.ID).text)
			if p.Path == control.PathGateway {
				return []string{fmt.Sprintf("%s via %s: %s", who, p.Via, say.Lasting(&p.RTTSeconds))}
			}
			return []string{fmt.Sprintf("%s at %s: %s%s", who, say.OverTCP(p.Address, p.Transport), say.Lasting(&p.RTTSeconds),
				say.Prefixed(", ", p.Path))}
		})
		if err == nil {
			continue
		}
		lost++
		e, ok := errors.AsType[*problem.Error](err)
		if !ok || e.Code != problem.CodePeerUnreachable || lost == total {
			return err
		}
		if err := s.note(e.Msg.String()); err != nil {
			return err
		}
	}
	if lost > 0 {
		return problem.Errorf(problem.CodePeerUnreachable, "%d of %s had no answer.", lost, quantity.Count(total, "ping"))
	}
	return nil
}

// laneLines formats the throughput of each transport, such as "quic 118.2 MiB/s, 0.4ms, no loss".
func (s *session) laneLines(t control.Throughput) []string {
	var lines []string
	for _, l := range t.Lanes {
		loss := "no loss"
		if l.LossPercent >= 0.01 {
			loss = fmt.Sprintf("%.2g %% loss", l.LossPercent)
		}
		if l.Congestion != "" {
			loss += " (" + l.Congestion + ")"
		}
		line := fmt.Sprintf("%-6s %s, %s, %s", l.Kind, s.Units.Rate(float64(l.BytesPerSecond)),
			say.Lasting(&l.RTTSeconds), loss)
		if l.Error != "" {
			line = fmt.Sprintf("%-6s failed: %s", l.Kind, l.Error)
		}
		lines = append(lines, line)
	}
	return append(lines, "lanes  "+cmp.Or(t.Reason, t.Use))
}
