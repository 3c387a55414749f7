package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func taskCommand() command {
	task := []string{"TASK"}
	return group("task",
		commandDoc{summary: "Manage the tasks that replicate shares from this appliance"},
		leaf{
			name: "add", args: []string{"SHARE"}, dry: true, slow: true, check: checkTaskAdd, run: runTaskAdd,
			flags: append([]cli.Flag{
				flagTo.define("the target `APPLIANCE`, or APPLIANCE:POOL"),
				flagPool.define("`POOL` on the target (default: the only one that it grants)"),
				flagLocalOnly.define("keep snapshots on this appliance only; this is not a backup"),
				&cli.BoolFlag{Name: flagRecursive.name(), Value: true, Usage: "include nested subvolumes, now and later; =false leaves them out"},
				flagName.define("`NAME` of the task (default: SHARE-APPLIANCE)"),
			}, settingFlags()...),
			help: commandDoc{
				summary: "Replicate a share to another appliance or pool",
				details: "The target must grant access first; see btrmesh pool allow. Give --to or --local-only, " +
					"and one of --every, --at and --schedule.",
				examples: []string{
					"sudo btrmesh task add photos --to nas-b --pool tank --every 5m",
					"sudo btrmesh task add documents --to nas-b --at 02:00",
					"sudo btrmesh task add scratch --local-only --every 1h",
				},
			},
		},
		leaf{
			name: "list", run: runTaskList, reach: reachEach,
			isPublic: func(s *session) bool { return !s.has(flagArchived) },
			flags: []cli.Flag{
				flagEnabled.define("show only enabled tasks"),
				flagDisabled.define("show only disabled tasks"),
				flagLate.define("show only tasks that are behind schedule"),
				flagArchived.define("show only archived tasks"),
			},
			help: commandDoc{
				summary:  "List tasks",
				examples: []string{"btrmesh task list --late"},
			},
		},
		leaf{
			name: "show", args: task, run: forEachTask(runTaskShow),
			help: commandDoc{
				summary:  "Show the details of a task",
				examples: []string{"btrmesh task show photos-nas-b"},
			},
		},
		leaf{
			name: "edit", args: task, flags: settingFlags(), dry: true, slow: true, check: checkSettingFlags,
			run: forEachTask(runTaskEdit),
			help: commandDoc{
				summary: "Change the settings of a task",
				details: "Settings that you omit keep their values. The defaults apply only to new tasks.",
				examples: []string{
					"sudo btrmesh task edit photos-nas-b --keep-target last=24,daily=30,monthly=12",
					"sudo btrmesh task edit photos-nas-b --window 22:00-06:00,outside=2M",
				},
			},
		},
		leaf{
			name: "rename", args: []string{"TASK", "NAME"}, dry: true, slow: true, run: runTaskRename,
			help: commandDoc{
				summary:  "Rename a task",
				details:  "Its history, snapshots and replica stay with it.",
				examples: []string{"sudo btrmesh task rename photos-nas-b photos-offsite"},
			},
		},
		leaf{
			name: "archive", args: task, dry: true, run: forEachTask(runTaskArchive),
			help: commandDoc{
				summary:  "Stop a task and hide it from lists",
				details:  "History, snapshots and replicas are kept. btrmesh task enable brings it back.",
				examples: []string{"sudo btrmesh task archive photos-nas-b"},
			},
		},
		leaf{
			name: "enable", args: task, dry: true, run: forEachTask(runTaskEnable),
			help: commandDoc{
				summary:  "Enable a task",
				examples: []string{"sudo btrmesh task enable photos-nas-b"},
			},
		},
		leaf{
			name: "disable", args: task, dry: true, run: forEachTask(runTaskDisable, flagRelease),
			flags: []cli.Flag{
				flagNow.define("no effect, because its transfer always stops"),
				flagRelease.define("also delete its snapshots on the source; the next run is a full transfer"),
			},
			help: commandDoc{
				summary:  "Disable a task",
				details:  "A running transfer stops, and resumes when you enable the task. The replica and the history are kept.",
				examples: []string{"sudo btrmesh task disable photos-nas-b"},
			},
		},
		leaf{
			name: "run", args: task, run: forEachTask(runTaskRun, flagFull),
			flags: []cli.Flag{
				flagWait.define("show progress until the run and those of nested subvolumes end"),
				flagFull.define("send the whole share again instead of the changes"),
			},
			help: commandDoc{
				summary: "Run a task now",
				details: "It also runs the tasks that send nested subvolumes to the same pool. With --wait, it fails if any run fails. " +
					"It does not wait for a nested subvolume whose own window is closed.",
				examples: []string{"sudo btrmesh task run photos-nas-b --wait"},
			},
		},
		leaf{
			name: "cancel", args: task, run: forEachTask(runTaskCancel),
			help: commandDoc{
				summary:  "Cancel the current run or restore of a task",
				details:  "The next run resumes from the last checkpoint.",
				examples: []string{"sudo btrmesh task cancel photos-nas-b"},
			},
		},
		leaf{
			name: "conflicts", args: task, slow: true, run: runTaskConflicts,
			help: commandDoc{
				summary:  "List local changes that a promoted replica lacks",
				details:  "Run it on the old source after a failover.",
				examples: []string{"sudo btrmesh task conflicts photos-nas-b"},
			},
		},
		leaf{
			name: "history", args: task, flags: historyFlags(), run: runTaskHistory,
			help: commandDoc{
				summary:  "List the runs of a task",
				examples: []string{"btrmesh task history photos-nas-b --failed"},
			},
		})
}

func runTaskList(s *session) error {
	req := control.TasksRequest{
		Enabled: s.has(flagEnabled), Disabled: s.has(flagDisabled), Late: s.has(flagLate), Archived: s.has(flagArchived),
		On: s.member,
	}
	if req.Enabled && req.Disabled {
		return problem.Usage("--enabled and --disabled cannot be used together.")
	}
	a, err := call(s, control.RouteTasks, req)
	if err != nil {
		return err
	}
	titles := []string{"TASK", "SHARE", "TARGET", ">EVERY", "ENABLED", "~LAST", "LAG", "~STATE", "LIMIT", "WINDOW"}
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
			textCell(t.Name), textCell(t.Share), s.placeCell(say.Destination(t)), s.scheduleCell(t.TaskSettings),
			textCell(enabled),
			s.last(t.Last), durationCell(t.LagSeconds), coloured(s.Task(t), t.State), limit, textCell(t.Window),
		}}
	})
	return s.list(a.Head, a.Raw, t, hint.TaskAdd.ForBlank("SHARE").WithBlank("--to", "APPLIANCE").
		WithBlank("--pool", "POOL").With("--every", "5m").Intro("No tasks. Add one").String())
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
		lines := []string{fmt.Sprintf("%s   %s → %s   %s   %s   lag %s",
			t.Name, t.Share, s.place(say.Destination(t)), say.Schedule(t.TaskSettings), enabled, say.Lasting(t.LagSeconds))}
		lines = append(lines, s.activityLines(t)...)
		pace := strings.Join(s.Pace(t.TaskSettings), "    ")
		lines = append(lines, detail("keep", say.Retention(t.TaskSettings, t.LocalOnly)+"    "+pace))
		if t.Guard != "" {
			lines = append(lines, detail("guard", t.Guard))
		}
		if t.RoutineFiles > 0 {
			lines = append(lines, detail("routine", say.Routine(control.Routine{Share: t.Share, Files: t.RoutineFiles})))
		}
		if t.Policy != "" {
			lines = append(lines, detail("policy", t.Policy))
		}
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
		return lines
	})
}

// activityLines describes the current run of a task, or else its state and last run.
func (s *session) activityLines(t control.Task) []string {
	if r := t.Progress; r != nil {
		return []string{detail(fmt.Sprintf("run %d", r.Number), string(t.State)+" "+s.Advance(*r)+say.Together(*r))}
	}
	lines := []string{detail("state", s.Outlook(t, s.now))}
	if t.Last != nil {
		text := fmt.Sprintf("run %d %s", t.Last.Number, s.last(t.Last).text) + say.Prefixed(": ", t.Last.Reason.String()) +
			say.Together(*t.Last)
		lines = append(lines, detail("last", text))
	}
	return append(lines, each(t.Hints.Strings(), func(fix string) string { return detail("hint", fix) })...)
}

// withFollowers names a changed task, and counts those that changed with it.
func withFollowers(c control.TaskChange) string {
	if len(c.Nested) == 0 {
		return c.Task.Name
	}
	return c.Task.Name + " (with " + quantity.Count(int64(len(c.Nested)), "nested subvolume") + ")"
}

func runTaskEnable(s *session) error {
	req := control.TaskRequest{Task: s.arg(0), Dry: s.dry}
	return ask(s, control.RouteTaskEnable, req, func(c control.TaskChange) []string {
		switch {
		case c.Unchanged:
			return []string{c.Task.Name + " is already enabled."}
		case c.Task.NextAt.After(s.now):
			return []string{"✓ " + withFollowers(c) + " enabled. It runs in " +
				quantity.Duration(c.Task.NextAt.Sub(s.now).Truncate(time.Second)) + "."}
		}
		return []string{"✓ " + withFollowers(c) + " enabled. It runs as soon as it is due."}
	})
}

func runTaskDisable(s *session) error {
	req := control.DisableTask{Task: s.arg(0), Release: s.has(flagRelease), Dry: s.dry}
	return ask(s, control.RouteTaskDisable, req, func(c control.TaskChange) []string {
		name := c.Task.Name
		text := "✓ " + withFollowers(c) + " disabled."
		if c.Unchanged {
			text = name + " is already disabled."
		}
		if c.Cancelled {
			text += fmt.Sprintf(" Run %d is paused at its checkpoint.", c.Run)
		}
		if c.Released != nil {
			return []string{text, "  Released " + quantity.Count(*c.Released, "local snapshot") +
				". The target was not changed. Enabling the task again requires a full run."}
		}
		return []string{
			text, "  " + hint.TaskEnable.For(name).Intro("The replica and snapshots are kept but no longer updated. Enable again").String(),
		}
	})
}

func runTaskRename(s *session) error {
	req := control.RenameTask{Task: s.arg(0), Name: s.arg(1), Dry: s.dry}
	return ask(s, control.RouteTaskRename, req, func(c control.TaskChange) []string {
		return []string{"✓ The task is now called " + c.Task.Name + "."}
	})
}

func runTaskArchive(s *session) error {
	return ask(s, control.RouteTaskArchive, control.TaskRequest{Task: s.arg(0), Dry: s.dry}, func(c control.TaskChange) []string {
		text := "✓ " + withFollowers(c) + " is archived. Its history, snapshots and replica are kept."
		if c.Task.Policy != "" {
			text += " Policy " + c.Task.Policy + " brings it back if the share needs the copy."
		}
		return []string{
			text,
			"  " + hint.TaskEnable.For(c.Task.Name).Intro("bring it back").String(),
			"  " + hint.TaskDisable.For(c.Task.Name).Switch("--release").Intro("delete its local snapshots").String(),
		}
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

func runTaskConflicts(s *session) error {
	a, err := call(s, control.RouteConflicts, control.TaskRequest{Task: s.arg(0)})
	if err != nil {
		return err
	}
	c := a.Value
	t := newTable([]string{"CHANGE", ">SIZE", "MODIFIED", "FILE"}, c.Files, func(f control.ConflictFile) row {
		change := "changed"
		if f.New {
			change = "new"
		}
		return row{false, []cell{textCell(change), s.bytes(&f.Bytes), s.at(f.ModifiedAt), textCell(f.Path)}}
	})
	var notes []string
	since := " changed since " + c.Base + ", which both sides have."
	if c.Count > 0 {
		notes = append(notes, quantity.Count(c.Count, "file")+" of "+c.Share+since+" The changes remain in "+c.Path+".")
	}
	if more := c.Count - int64(len(c.Files)); more > 0 {
		notes = append(notes, quantity.Count(more, "file")+" not shown.")
	}
	return s.list(a.Head, a.Raw, t, "No file of "+c.Share+since, notes...)
}
