package main

import (
	"cmp"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const defaultHistoryLimit = 20

func historyCommand() command {
	return leaf{
		name: "history", slow: true, run: runHistory, reach: reachEach,
		flags: append([]cli.Flag{
			flagAll.define("include every appliance in the mesh"),
			flagSend.define("show only sent runs"),
			flagReceive.define("show only received runs"),
			flagTask.define("show only runs of `TASK`, or of the share with that name"),
			flagTotals.define("sum up the local runs of the last `RANGE`: day, month or year"),
		}, historyFlags()...),
		help: commandDoc{
			summary:  "List sent and received runs of all tasks",
			examples: []string{"btrmesh history --all --failed --since 24h", "btrmesh history --totals month"},
		},
	}.command()
}

func historyFlags() []cli.Flag {
	return []cli.Flag{
		flagLimit.define("show the newest `N` runs (default: 20)", "n"),
		flagFailed.define("show only failed runs"),
		flagSince.define("show only the last `DURATION` (30m, 24h, 7d)"),
	}
}

func runTotals(s *session) error {
	isFiltered := s.has(flagAll) || s.has(flagSend) || s.has(flagReceive) || s.has(flagFailed) ||
		s.text(flagTask) != "" || s.seconds(flagSince) != 0 || s.number(flagLimit) != 0
	if isFiltered {
		return problem.Usage("--totals covers all local runs, and cannot be used with a filter.")
	}
	req := control.TotalsRequest{Range: control.Range(s.text(flagTotals))}
	return list(s, control.RouteTotals, req, "", []string{"FROM", ">SENT", ">RECEIVED", ">SUCCEEDED", ">FAILED"}, func(t control.Total) row {
		return row{false, []cell{
			s.at(t.StartAt), s.bytes(&t.SentBytes), s.bytes(&t.ReceivedBytes), intCell(t.Succeeded), intCell(t.Failed),
		}}
	})
}

func runHistory(s *session) error {
	if err := s.rejectEmpty(flagTotals); err != nil {
		return err
	}
	if s.text(flagTotals) != "" {
		return runTotals(s)
	}
	req := control.HistoryRequest{
		All: s.has(flagAll), Send: s.has(flagSend), Receive: s.has(flagReceive),
		Task: s.text(flagTask),
	}
	if req.Send && req.Receive {
		return problem.Usage("--send and --receive cannot be used together.")
	}
	return s.history(control.RouteHistory, req, hint.TaskRun.ForBlank("TASK").Switch("--wait").Intro("No matching runs. Start a task").String(),
		[]string{
			"APPLIANCE", "SIDE", "RUN", "TASK", "WITH", "STARTED", "?TOOK", "?KIND", "?STREAM", "?DATA", "?META",
			"?RATE", "~RESULT",
		})
}

func runTaskHistory(s *session) error {
	err := s.taskHistory()
	if len(fail.TasksOfShare(err)) == 0 {
		return err
	}
	return s.history(control.RouteHistory, control.HistoryRequest{Task: s.arg(0), Send: true}, "No matching runs.",
		[]string{"RUN", "TASK", "WITH", "STARTED", "?TOOK", "?KIND", "?STREAM", "?RATE", "~RESULT"})
}

func (s *session) taskHistory() error {
	return s.history(control.RouteTaskHistory, control.HistoryRequest{Task: s.arg(0)},
		hint.TaskRun.ForBlank("TASK").Switch("--wait").Intro("No matching runs. Start one").String(),
		[]string{"RUN", "?SNAPSHOT", "STARTED", "?TOOK", "KIND", "SENT", "?DATA", "?META", "?RATE", "~RESULT", "?LANES"})
}

func runReceiveHistory(s *session) error {
	return s.history(control.RouteReceiveHistory, control.HistoryRequest{Replica: s.arg(0)},
		"No matching runs for this replica.",
		[]string{"RUN", "?SNAPSHOT", "RECEIVED", "?TOOK", "FROM", "WRITTEN", "?DATA", "?META", "?RATE", "~RESULT"})
}

// history requests runs and prints the columns named in titles.
func (s *session) history(
	from control.Route[control.HistoryRequest, []control.Run], req control.HistoryRequest, none string, titles []string,
) error {
	req.Failed, req.SinceSeconds, req.Limit = s.has(flagFailed), s.seconds(flagSince),
		cmp.Or(s.number(flagLimit), defaultHistoryLimit)
	return list(s, from, req, none, titles, func(r control.Run) row {
		took := cell{text: string(control.ResultRunning), raw: say.Unknown}
		if r.Result.Final() {
			took = durationCell(r.TookSeconds)
		}
		peer, sent := textCell(r.Peer), s.bytes(&r.StreamBytes)
		values := map[string]cell{
			"APPLIANCE": textCell(r.Appliance), "SIDE": textCell(r.Side), "RUN": intCell(r.Number),
			"TASK": textCell(r.Task), "WITH": peer, "FROM": peer,
			"SNAPSHOT": textCell(r.Snapshot), "STARTED": s.at(r.Started), "RECEIVED": s.at(r.Ended), "TOOK": took,
			"KIND":   textCell(r.Kind),
			"STREAM": sent, "SENT": sent, "WRITTEN": sent, "DATA": s.bytes(&r.DataBytes),
			"META": s.bytes(new(r.SourceMetaBytes())),
			"RATE": s.rate(r.BytesPerSecond), "RESULT": coloured(s.Run(r), r.Result), "LANES": textCell(say.Lanes(r)),
		}
		line := row{mark: r.Self && req.All}
		for _, title := range titles {
			line.cells = append(line.cells, values[strings.TrimLeft(title, titlePrefixes)])
		}
		return line
	})
}

func eventsCommand() command {
	return leaf{
		name: "events", run: runEvents,
		flags: []cli.Flag{
			flagFollow.define("follow new events", "f"),
			flagSince.define("show only the last `DURATION` (30m, 24h, 7d)"),
			flagType.define("show only these comma-separated `TYPES`, such as run,pool.gone"),
		},
		help: commandDoc{
			summary:  "List events since the daemon started",
			examples: []string{"btrmesh events --follow --type run"},
		},
	}.command()
}

func runEvents(s *session) error {
	req := control.EventsRequest{
		Follow: s.has(flagFollow), SinceSeconds: s.seconds(flagSince),
		Types: strings.ReplaceAll(s.text(flagType), " ", ""),
	}
	var events []control.Event
	err := control.Follow(s.ctx, s.client, control.RouteEvents, req, func(a control.Answer[control.Event]) error {
		one := a.Value
		switch {
		case one.ID == 0: // keep-alive
			return nil
		case s.json:
			return s.raw(a.Raw)
		case req.Follow:
			return s.say("%s  %-19s  %s", s.Local(one.Time).Format(time.TimeOnly), one.Type, one.Text)
		}
		events = append(events, one)
		return nil
	})
	if s.ctx.Err() != nil {
		return exitError(problem.ExitInterrupted)
	}
	if err != nil || s.json || req.Follow {
		return err
	}
	t := newTable([]string{"TIME", "TYPE", "~WHAT"}, events, func(e control.Event) row {
		return row{false, []cell{s.at(e.Time), textCell(e.Type), textCell(e.Text)}}
	})
	return s.list(control.Head{}, nil, t, "No matching events since the daemon started.")
}
