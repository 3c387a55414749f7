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
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/sharecount"
)

const watchInterval = 2 * time.Second

func statusCommand() leaf {
	return leaf{
		name: "status", args: []string{"[SHARE|APPLIANCE]"},
		flags: []cli.Flag{
			flagWatch.define("refresh every 2 seconds", "w"),
			flagVerbose.define("print the tables of all shares, tasks, replicas and pools", "v"),
			flagCheck.define("print warnings only; exit 10 when degraded, 11 when critical"),
		},
		run: func(s *session) error { return s.watchStatus(s.sharesOfNamedAppliance) }, reach: reachEach,
		help: commandDoc{
			summary: "Show whether your shares are safe, or the copies of one share",
			details: "It prints the verdict, one line per place and one entry per problem. With --verbose, " +
				"it prints tables of all shares, tasks and replicas. If a share is named like an appliance, write POOL:SHARE.",
			examples: []string{"btrmesh status", "btrmesh status photos", "btrmesh status --check"},
		},
	}
}

func clusterCommand() command {
	status := statusCommand()
	status.run = func(s *session) error { return s.watchStatus(s.sharesOfMesh) }
	status.reach = reachOne
	status.help = commandDoc{
		summary:  "Show every share of every member, with its copies",
		details:  "It prints what status prints, and a table of all shares, including those that are not protected.",
		examples: []string{"btrmesh cluster status"},
	}
	return group("cluster", commandDoc{summary: "Inspect the whole mesh"}, status)
}

// shareSelector returns the shares for which the short status has a table.
type shareSelector func(control.Status) []control.Protection

// sharesOfNamedAppliance selects no shares, unless the command names an appliance.
func (s *session) sharesOfNamedAppliance(st control.Status) []control.Protection {
	if s.arg(0) == "" {
		return nil
	}
	return s.sharesOfMesh(st)
}

// sharesOfMesh selects all shares, or those of the named appliance, sorted by their sources. This appliance comes first.
func (s *session) sharesOfMesh(st control.Status) []control.Protection {
	shares := st.AllShares()
	if st.OmittedAppliances > 0 {
		shares = seq.Filter(shares, func(p control.Protection) bool { return p.Appliance == st.Appliances[0].Name })
	}
	slices.SortStableFunc(shares, func(a, b control.Protection) int {
		return cmp.Or(seq.TrueFirst(a.Appliance == st.Node.Appliance, b.Appliance == st.Node.Appliance),
			cmp.Compare(a.Appliance, b.Appliance), cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Share, b.Share))
	})
	return shares
}

// watchStatus prints the status. With --watch it repeats until Ctrl-C, redrawing a terminal and otherwise
// printing timestamped blocks.
func (s *session) watchStatus(listed shareSelector) error {
	for s.has(flagWatch) {
		var err error
		switch {
		case s.json:
		case s.out.terminal:
			err = s.print("\x1b[H\x1b[J") // clear the screen (ECMA-48)
		default:
			err = s.say("== %s", s.Moment(time.Now()))
		}
		if err == nil {
			err = s.status(listed)
		}
		if err != nil {
			return err
		}
		if !s.pause(watchInterval) {
			return exitError(problem.ExitInterrupted)
		}
	}
	return s.status(listed)
}

// status prints the overview once. With --check it prints only warnings, and the worst one sets the exit code.
func (s *session) status(listed shareSelector) error {
	a, err := call(s, control.RouteStatus, control.StatusRequest{Appliance: s.arg(0)})
	switch {
	case err != nil:
		return err
	case s.json:
		err = s.raw(a.Raw)
	case s.has(flagCheck):
		err = s.block(warningLines(a.Value.Warnings, "")...)
	case len(a.Value.Shares) > 0 && !s.has(flagVerbose):
		gaps := each(a.Silent, func(one problem.Silence) string { return say.Silence(one, a.Time).String() })
		err = cmp.Or(s.show(s.shareSummary(a.Value)), s.note(gaps...))
	case !s.has(flagVerbose):
		err = s.printSummary(a.Value, listed(a.Value), a.Silent)
	default:
		err = s.show(s.overview(a.Value, a.Silent))
	}
	if code := a.Value.Exit(); err == nil && s.has(flagCheck) && code != problem.ExitOK {
		return exitError(code)
	}
	return err
}

// printSummary prints the short status. A table of shares may lack those of a silent member, so it comes with the gaps.
func (s *session) printSummary(st control.Status, shares []control.Protection, silent []problem.Silence) error {
	if err := s.show(s.summary(st, shares)); err != nil || len(shares) == 0 {
		return err
	}
	return s.note(each(silent, func(one problem.Silence) string { return say.Silence(one, s.now).String() })...)
}

func (s *session) overview(st control.Status, silent []problem.Silence) string {
	warnings := "no warnings"
	if n := len(st.Warnings); n > 0 {
		warnings = quantity.Count(int64(n), "warning")
	}
	text := plain(fmt.Sprintf("%s   btrmesh %s   up %s   udp %d   %s   %s", st.Node.Appliance, st.Node.Version,
		say.Lasting(&st.Node.UptimeSeconds), st.Node.Port, serviceWord(st.Node.ServiceOn), warnings)) +
		plain(s.Verdict(st.Verdict, s.now)...) + plain(say.UnprotectedElsewhere(st)...) + plain(s.progressLines(st)...) +
		plain(s.diskLines(st)...) + plain(s.vaultLines(st)...) + plain(s.omissionLines(st)...) + plain(s.lastTestLines(st)...)
	section := func(title string, t *table, empty string) { // empty is the hint for a table without rows
		text += plain("", title)
		if len(t.rows) > 0 {
			text += t.text(s.out, true)
		} else if empty != "" {
			text += plain("    " + empty)
		}
	}
	online := each(st.Appliances, func(a control.Appliance) string { return a.State })
	online = slices.DeleteFunc(online, func(state string) bool { return state != control.Online })
	sent := each(st.Send, func(t control.Task) string { return string(t.State) })
	elsewhere := each(st.MeshTasks, func(t control.MeshTask) string { return string(t.State) })
	if shares := st.AllShares(); len(shares) > 0 {
		section("SHARES  "+quantity.Count(int64(len(sharecount.Assessed(shares))), "share"), s.protectionTable(shares), "")
	}
	known := fmt.Sprint(st.MeshSize(), " known")
	if st.OmittedAppliances > 0 {
		known = fmt.Sprint(len(st.Appliances), " of ", known)
	}
	section("APPLIANCES  "+known+say.Prefixed(", ", say.Counts(online)),
		newTable([]string{"NAME", "STATE", "ADDRESS", "RTT", "VERSION", "LAST SEEN", "PATH"}, st.Appliances,
			func(a control.Appliance) row {
				return row{a.Self, []cell{
					textCell(a.Name), coloured(a.State, a.State), textCell(say.Address(a)),
					durationCell(a.RTTSeconds), textCell(a.Version), s.ago(a.LastSeenAt), textCell(say.Path(a.Path, a.Via)),
				}}
			}), "")
	first := hint.Protect.Intro("to protect your shares").String()
	if st.MeshSize() == 1 {
		first = strings.Join(stepsOfLoneAppliance(st), "\n    ")
	}
	section("SEND  "+say.Tally(len(st.Send), "task", sent),
		newTable([]string{"TASK", "SHARE", "TARGET", ">EVERY", ">LAG", "~STATE"}, st.Send, func(t control.Task) row {
			state := strings.Join(append([]string{s.Outlook(t, s.now)}, s.Bounds(t.TaskSettings)...), ", ")
			return row{false, []cell{
				textCell(t.Name), textCell(t.Share), s.placeCell(say.Destination(t)), s.scheduleCell(t.TaskSettings),
				durationCell(t.LagSeconds), coloured(state, t.State),
			}}
		}), first)
	section("RECEIVE  "+say.Tally(len(st.Receive), "replica", nil),
		newTable([]string{"REPLICA", "FROM", "POOL", ">LAG", "~STATE"}, st.Receive, func(r control.Replica) row {
			return row{false, []cell{
				textCell(cmp.Or(r.Address, r.Name)), textCell(r.Source), textCell(r.Pool),
				durationCell(r.LagSeconds), coloured(say.Replica(r), r.State),
			}}
		}), hint.PoolAllow.ForBlank("POOL").ForBlank("APPLIANCE").Intro("to accept replicas").String())
	if len(st.Pools) > 0 && st.MeshSize() > 1 {
		section("POOLS  "+say.Tally(len(st.Pools), "pool", nil),
			newTable([]string{"APPLIANCE", "POOL", ">FREE", ">SIZE", "PROFILE", ">REPLICAS", "AS OF"}, st.Pools,
				func(p control.Pool) row {
					return row{p.Self, []cell{
						textCell(p.Appliance), textCell(p.Name), s.bytes(p.FreeBytes), s.bytes(p.SizeBytes), textCell(p.Profile),
						intCell(p.Replicas), s.asOf(p.AsOf),
					}}
				}), "")
	}
	if len(st.MeshTasks) > 0 {
		section("MESH TASKS  "+say.Tally(len(st.MeshTasks), "task", elsewhere),
			newTable([]string{"APPLIANCE", "TASK", "TARGET", ">EVERY", ">LAG", "~STATE", "AS OF"}, st.MeshTasks,
				func(t control.MeshTask) row {
					return row{false, []cell{
						textCell(t.Appliance), textCell(t.Name), s.placeCell(say.Destination(t.Task)), s.scheduleCell(t.TaskSettings),
						durationCell(t.LagSeconds), coloured(s.Task(t.Task), t.State), s.asOf(t.AsOf),
					}}
				}), "")
	}
	if remoteProblems := s.remoteProblems(st, silent); len(remoteProblems) > 0 {
		text += plain("") + plain(remoteProblems...)
	}
	if len(st.Warnings) > 0 {
		text += plain("", "# Warnings") + plain(warningLines(st.Warnings, "#   ")...)
	}
	if notes := alertNotes(st.Causes); len(notes) > 0 {
		text += plain("", "# Alerts") + plain(warningLines(notes, "#   ")...)
	}
	return text
}

// alertNotes returns the notices that alerts reach nobody or are snoozed. They are not among a status's warnings.
func alertNotes(causes []control.Cause) (notes []control.Condition) {
	for _, c := range causes {
		if c.Level == control.Note && strings.HasPrefix(c.Code, "alert.") {
			notes = append(notes, control.Condition{Code: c.Code, Level: c.Level, Text: c.Text, Hints: c.Hints})
		}
	}
	return notes
}

// remoteProblems lists unreachable appliances without cached data, and problems with remote pools. Problems with
// local pools appear among the warnings.
func (s *session) remoteProblems(st control.Status, silent []problem.Silence) (lines []string) {
	for _, one := range silent {
		if one.AsOf.IsZero() && one.Pool == "" {
			lines = append(lines, "    "+say.Silence(one, s.now).String())
		}
	}
	for _, p := range st.Pools {
		if !p.Self {
			lines = append(lines, poolNotes(p, "    ")...)
		}
	}
	return lines
}

// warningLines formats warnings and their hints, starting each line with prefix.
func warningLines(list []control.Condition, prefix string) []string {
	var lines []string
	for _, w := range list {
		lines = append(lines, prefix+w.Text.String())
		for _, fix := range w.Hints {
			lines = append(lines, prefix+"  hint: "+fix.String())
		}
	}
	return lines
}

func (s *session) protectionTable(shares []control.Protection) *table {
	colours := map[string]control.State{
		"": control.StateOK, control.Degraded: control.StateLate,
		control.Critical: control.StateFailed,
	}
	return newTable([]string{"SHARE", "SOURCE", "STATE", ">INTACT", "COPIES (AGE)"}, shares,
		func(p control.Protection) row {
			state := coloured(strings.ReplaceAll(p.State, "_", " "), colours[p.Level])
			if p.IsUnprotected() {
				state = textCell(strings.ReplaceAll(p.State, "_", " "))
			}
			return row{false, []cell{
				textCell(p.Share), textCell(p.Appliance), state, intCell(p.IntactCopies),
				textCell(say.Copies(p, s.now)),
			}}
		})
}
