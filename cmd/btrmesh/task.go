package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func taskCommand() *cli.Command {
	task := []string{"TASK"}
	return group("task",
		leaf{
			name: "add", args: []string{"SHARE"}, dry: true, slow: true, run: runTaskAdd,
			needs: []namedFlag{flagTo, flagPool, flagEvery},
			flags: append([]cli.Flag{
				flagTo.define("the target `APPLIANCE`"),
				flagPool.define("`POOL` on the target"),
				flagName.define("`NAME` of the task (default: SHARE-APPLIANCE)"),
			}, settingFlags()...),
		},
		leaf{
			name: "list", run: runTaskList,
			flags: []cli.Flag{
				flagEnabled.define("show only enabled tasks"),
				flagDisabled.define("show only disabled tasks"),
				flagLate.define("show only tasks that are behind schedule"),
			},
		},
		leaf{name: "show", args: task, run: runTaskShow},
		leaf{name: "edit", args: task, flags: settingFlags(), dry: true, run: runTaskEdit},
		leaf{name: "enable", args: task, dry: true, run: runTaskEnable},
		leaf{
			name: "disable", args: task, dry: true, run: runTaskDisable,
			flags: []cli.Flag{
				flagNow.define("also cancel its running transfer"),
				flagRelease.define("also delete its snapshots on the source; the next run is a full transfer"),
			},
		},
		leaf{
			name: "run", args: task, run: runTaskRun,
			flags: []cli.Flag{
				flagWait.define("show progress until the run ends"),
				flagFull.define("send the whole share again instead of the changes"),
			},
		},
		leaf{name: "handover", args: task, dry: true, run: runTaskHandOver},
		leaf{name: "takeback", args: task, dry: true, run: runTaskTakeBack},
		leaf{
			name: "restore", args: task,
			run: runTaskRestore, needs: []namedFlag{flagAs},
			flags: []cli.Flag{
				flagAs.define("`NAME` of the new share"),
				flagSnapshot.define("`SNAPSHOT` to restore (default: the newest on the target)"),
			},
		},
		leaf{name: "cancel", args: task, run: runTaskCancel},
		leaf{name: "conflicts", args: task, slow: true, run: runTaskConflicts},
		leaf{name: "history", args: task, flags: historyFlags(), run: runTaskHistory})
}

func runTaskList(s *session) error {
	req := control.TasksRequest{Enabled: s.has(flagEnabled), Disabled: s.has(flagDisabled), Late: s.has(flagLate)}
	if req.Enabled && req.Disabled {
		return control.Usage("--enabled and --disabled cannot be used together.")
	}
	a, err := call(s, control.RouteTasks, req)
	if err != nil {
		return err
	}
	titles := []string{"TASK", "SHARE", "TARGET", ">EVERY", "=ENABLED", "LAST", "=LAG", "STATE", "=LIMIT", "=WINDOW"}
	hasLimits := func(t control.Task) bool { return t.LimitBytesPerSecond > 0 || t.Window != "" }
	if s.out.terminal && !slices.ContainsFunc(a.Value, hasLimits) {
		titles = titles[:8]
	}
	t := newTable(titles, a.Value, func(t control.Task) row {
		enabled, limit := "no", textCell("")
		if t.Enabled {
			enabled = "yes"
		}
		if t.LimitBytesPerSecond > 0 {
			limit = s.rate(new(float64(t.LimitBytesPerSecond)))
		}
		return row{false, []cell{
			textCell(t.Name), textCell(t.Share), textCell(t.Target + ":" + t.TargetPool), intervalCell(t.EverySeconds),
			textCell(enabled),
			s.last(t.Last), durationCell(t.LagSeconds), coloured(s.Task(t), t.State), limit, textCell(t.Window),
		}}
	})
	return s.list(a.Head, a.Raw, t, "No tasks. Add one: sudo btrmesh task add SHARE --to APPLIANCE --pool POOL --every 300")
}

// last returns a cell for a task's last finished run, such as "ok 2m04s ago".
func (s *session) last(r *control.Run) cell {
	if r == nil {
		return textCell("")
	}
	when := s.ago(r.Ended)
	return cell{text: string(r.Result) + " " + when.text, raw: string(r.Result) + " " + when.raw}
}

func runTaskShow(s *session) error {
	return ask(s, control.RouteTask, control.TaskRequest{Task: s.arg(0)}, func(t control.Task) []string {
		enabled := "disabled"
		if t.Enabled {
			enabled = "enabled"
		}
		lines := []string{fmt.Sprintf("%s   %s → %s:%s   every %d s   %s   lag %s",
			t.Name, t.Share, t.Target, t.TargetPool, t.EverySeconds, enabled, say.Lasting(t.LagSeconds))}
		lines = append(lines, s.activityLines(t)...)
		lines = append(lines, detail("keep",
			fmt.Sprintf("%d on the source, %s on the target    %s", t.KeepSource, t.KeepTarget,
				strings.Join(s.Pace(t.TaskSettings), "    "))))
		if t.Base != "" {
			lines = append(lines, detail("base", t.Base+" on both sides"))
		}
		if r := cmp.Or(t.Progress, t.Last); r != nil && r.DataBytes > 0 {
			lines = append(lines, detail("streams", s.Streams(*r)))
			if r.LanesWhy != "" {
				lines = append(lines, detail("lanes", say.LanesReason(*r)))
			}
		}
		if t.Replica != "" {
			lines = append(lines, detail("replica", t.Replica+" on "+t.Target+say.Prefixed(": ", t.ReplicaPath)))
		}
		return append(lines, warningLines(t.Warnings, "  ")...)
	})
}

// activityLines describes the current run of a task, or else its state and last run.
func (s *session) activityLines(t control.Task) []string {
	if r := t.Progress; r != nil {
		return []string{detail(fmt.Sprintf("run %d", r.Number), string(t.State)+" "+s.Advance(*r)+say.Together(*r))}
	}
	lines := []string{detail("state", s.Outlook(t, s.now))}
	if t.Last != nil {
		text := fmt.Sprintf("run %d %s", t.Last.Number, s.last(t.Last).text) + say.Prefixed(": ", t.Last.Reason) +
			say.Together(*t.Last)
		lines = append(lines, detail("last", text))
	}
	return append(lines, each(t.Hints, func(hint string) string { return detail("hint", hint) })...)
}

// settingFlags returns the flags shared by task add and task edit.
func settingFlags() []cli.Flag {
	return []cli.Flag{
		flagEvery.define("replicate every `SECONDS` (300, 300s, 5m, 1h), at least 60"),
		flagKeepSource.define("keep the newest `N` snapshots on the source (default: 2)"),
		flagKeepTarget.define("retention `POLICY` on the target: a count, or counts for last, hourly, " +
			"daily, weekly and monthly (default: last=24,daily=7,weekly=4)"),
		flagBwlimit.define("limit network traffic to `RATE` bytes per second (500K, 5M), or off (default: off)"),
		flagWindow.define("send only during `HOURS` (22:00-06:00), or more slowly at other times " +
			"(22:00-06:00,outside=2M), or off (default: off)"),
		flagVerifyEvery.define("verify the replica every `DURATION` (30d; at least 1h), or off (default: off)"),
	}
}

// settingsPatch is the part of control.TaskSettings that the command line sets. Nil fields stay unchanged.
type settingsPatch struct {
	EverySeconds          *int64  `json:"every_seconds,omitempty"`
	VerifyEverySeconds    *int64  `json:"verify_every_seconds,omitempty"`
	KeepSource            *int64  `json:"keep_source,omitempty"`
	KeepTarget            *string `json:"keep_target,omitempty"`
	LimitBytesPerSecond   *int64  `json:"limit_bytes_per_second,omitempty"`
	Window                *string `json:"window,omitempty"`
	OutsideBytesPerSecond *int64  `json:"outside_bytes_per_second,omitempty"`
}

// settingsPatch collects the settingFlags that were given.
func (s *session) settingsPatch() settingsPatch {
	patch := settingsPatch{
		EverySeconds:        flagEvery.optional(s.line),
		VerifyEverySeconds:  flagVerifyEvery.optional(s.line),
		KeepSource:          flagKeepSource.optional(s.line),
		KeepTarget:          flagKeepTarget.optional(s.line),
		LimitBytesPerSecond: flagBwlimit.optional(s.line),
	}
	if h := flagWindow.optional(s.line); h != nil {
		patch.Window, patch.OutsideBytesPerSecond = &h.window, &h.outside
	}
	return patch
}

func runTaskAdd(s *session) error {
	window := flagWindow.value(s.line)
	req := control.AddTask{Share: s.arg(0), To: s.text(flagTo), Pool: s.text(flagPool), Name: s.text(flagName), Dry: s.dry}
	req.TaskSettings = control.TaskSettings{
		EverySeconds:          s.number(flagEvery),
		VerifyEverySeconds:    s.number(flagVerifyEvery),
		KeepSource:            s.number(flagKeepSource),
		KeepTarget:            flagKeepTarget.value(s.line),
		LimitBytesPerSecond:   s.number(flagBwlimit),
		Window:                window.window,
		OutsideBytesPerSecond: window.outside,
	}
	return ask(s, control.RouteTaskAdd, req, func(c control.TaskChange) []string {
		t, first := c.Task, "Its first run starts now."
		if t.Window != "" && t.OutsideBytesPerSecond == 0 {
			first = "Its first run starts in its window, " + t.Window + "."
		}
		lines := []string{fmt.Sprintf("✓ task %s added: %s → %s:%s every %d s. %s", t.Name, t.Share, t.Target,
			t.TargetPool, t.EverySeconds, first)}
		if c.Base != "" {
			lines = append(lines, fmt.Sprintf("  It sends the changes made since %s, which %s has from another tool.",
				c.Base, t.Target))
		}
		if t.Replica != "" && !strings.HasPrefix(t.Replica, t.Share+"@") {
			lines = append(lines, fmt.Sprintf("  On %s its replica is called %s because the default name is taken.",
				t.Target, t.Replica))
		}
		lines = append(lines, each(c.Warnings, func(w string) string { return "  warning: " + w })...)
		return append(lines, shell.Command("  follow it: sudo btrmesh task run %s --wait", t.Name))
	})
}

func runTaskEdit(s *session) error {
	patch := s.settingsPatch()
	set, err := json.Marshal(patch)
	if err != nil {
		return err
	}
	if patch == (settingsPatch{}) {
		return withUsage(s.line, control.Usage("nothing to change: give --every, --keep-source, --keep-target, --bwlimit, --window or --verify-every."))
	}
	req := control.EditTask{Task: s.arg(0), Set: set, Dry: s.dry}
	return ask(s, control.RouteTaskEdit, req, func(c control.TaskChange) []string {
		if c.Unchanged {
			return []string{c.Task.Name + " already has these settings; nothing changed."}
		}
		parts := each(c.Changes, func(f control.Fact) string { return f.Name + " " + f.Text })
		lines := []string{"✓ " + c.Task.Name + ": " + strings.Join(parts, "; ") + "."}
		if c.Run > 0 {
			lines = append(lines, fmt.Sprintf("  Run %d is active. Limit and window apply immediately, other settings from the next run.", c.Run))
		}
		return lines
	})
}

func runTaskEnable(s *session) error {
	req := control.TaskRequest{Task: s.arg(0), Dry: s.dry}
	return ask(s, control.RouteTaskEnable, req, func(c control.TaskChange) []string {
		switch {
		case c.Unchanged:
			return []string{c.Task.Name + " is already enabled."}
		case c.Task.NextAt.After(s.now):
			return []string{"✓ " + c.Task.Name + " enabled. It runs in " +
				control.Duration(c.Task.NextAt.Sub(s.now).Truncate(time.Second)) + "."}
		}
		return []string{"✓ " + c.Task.Name + " enabled. It runs as soon as it is due."}
	})
}

func runTaskDisable(s *session) error {
	req := control.DisableTask{Task: s.arg(0), Now: s.has(flagNow), Release: s.has(flagRelease), Dry: s.dry}
	return ask(s, control.RouteTaskDisable, req, func(c control.TaskChange) []string {
		name := c.Task.Name
		text := "✓ " + name + " disabled."
		if c.Unchanged {
			text = name + " is already disabled."
		}
		switch {
		case c.Cancelled:
			text += fmt.Sprintf(" Run %d stops at its next checkpoint.", c.Run)
		case c.Run > 0:
			text += fmt.Sprintf(" Run %d will finish; to stop it too: %s",
				c.Run, shell.Command("sudo btrmesh task cancel %s", name))
		}
		if c.Released != nil {
			return []string{text, "  Released " + control.Count(*c.Released, "local snapshot") +
				". The target was not changed. Enabling the task again requires a full run."}
		}
		return []string{text, shell.Command("  The replica and snapshots are kept but no longer updated. Enable again: sudo btrmesh task enable %s", name)}
	})
}

func runTaskCancel(s *session) error {
	return ask(s, control.RouteTaskCancel, control.CancelTask{Task: s.arg(0)}, func(c control.TaskChange) []string {
		switch {
		case c.Run == 0:
			return []string{"✓ Cancelled the restore of " + c.Task.Name + "."}
		case c.Task.Progress == nil:
			return []string{fmt.Sprintf("✓ Cancelled %s run %d before it sent anything.", c.Task.Name, c.Run)}
		}
		return []string{fmt.Sprintf("✓ %s run %d stops at its next checkpoint. The next run resumes from there.",
			c.Task.Name, c.Run)}
	})
}

func runTaskTakeBack(s *session) error {
	req := control.TaskRequest{Task: s.arg(0), Dry: s.dry}
	return ask(s, control.RouteTaskTakeBack, req, func(c control.TaskChange) []string {
		return []string{fmt.Sprintf("✓ %s is writable here again, and %s runs every %d s.", c.Task.Share, c.Task.Name,
			c.Task.EverySeconds)}
	})
}

func runTaskConflicts(s *session) error {
	a, err := call(s, control.RouteConflicts, control.TaskRequest{Task: s.arg(0)})
	if err != nil {
		return err
	}
	c := a.Value
	t := newTable([]string{"=CHANGE", ">SIZE", "=MODIFIED", "FILE"}, c.Files, func(f control.ConflictFile) row {
		change := "changed"
		if f.New {
			change = "new"
		}
		return row{false, []cell{textCell(change), s.bytes(&f.Bytes), s.at(f.ModifiedAt), textCell(f.Path)}}
	})
	var notes []string
	since := " changed since " + c.Base + ", which both sides have."
	if c.Count > 0 {
		notes = append(notes, control.Count(c.Count, "file")+" of "+c.Share+since+" The changes remain in "+c.Path+".")
	}
	if more := c.Count - int64(len(c.Files)); more > 0 {
		notes = append(notes, control.Count(more, "file")+" not shown.")
	}
	return s.list(a.Head, a.Raw, t, "No file of "+c.Share+since, notes...)
}
