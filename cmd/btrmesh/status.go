package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func statusCommand() leaf {
	return leaf{
		name: "status", args: []string{"[APPLIANCE]"},
		flags: []cli.Flag{
			flagWatch.define("refresh every 2 seconds", "w"),
			flagCheck.define("print warnings only; exit 10 when degraded, 11 when critical"),
		},
		run: runStatus,
	}
}

// runStatus shows the status once, or again and again until Ctrl-C: in place on a terminal,
// else as blocks with the time above.
func runStatus(s *session) error {
	for s.has(flagWatch) {
		var err error
		switch {
		case s.json:
		case s.out.terminal:
			err = s.print("\x1b[H\x1b[J") // to the upper left corner, and erase what is below (ECMA-48)
		default:
			err = s.say("== %s", s.Moment(time.Now()))
		}
		if err == nil {
			err = s.status()
		}
		if err != nil {
			return err
		}
		if !s.pause(2 * time.Second) {
			return exitError(control.ExitInterrupted)
		}
	}
	return s.status()
}

// status prints the overview once, or the warnings alone, and then ends with the code of
// the worst.
func (s *session) status() error {
	a, err := call(s, control.RouteStatus, control.StatusRequest{Appliance: s.arg(0)})
	switch {
	case err != nil:
		return err
	case s.json:
		err = s.raw(a.Raw)
	case s.has(flagCheck):
		err = s.block(warningLines(a.Value.Warnings, "")...)
	default:
		err = s.print(s.overview(a.Value, a.Silent))
	}
	if code := a.Value.Exit(); err == nil && s.has(flagCheck) && code != control.ExitOK {
		return exitError(code)
	}
	return err
}

func (s *session) overview(st control.Status, silent []control.Silence) string {
	warnings := "no warnings"
	if n := len(st.Warnings); n > 0 {
		warnings = control.Count(int64(n), "warning")
	}
	text := plain(fmt.Sprintf("%s   btrmesh %s   up %s   udp %d   %s   %s", st.Node.Appliance, st.Node.Version,
		say.Lasting(&st.Node.UptimeSeconds), st.Node.Port, serviceWord(st.Node.ServiceOn), warnings)) + plain(s.Verdict(st.Verdict, s.now)...)
	section := func(title string, t *table, empty string) { // empty: what to do about that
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
	if len(st.Protection) > 0 {
		section("SHARES  "+say.Tally(len(st.Protection), "share", nil), s.protectionTable(st), "")
	}
	section(fmt.Sprintf("APPLIANCES  %d known", len(st.Appliances))+say.Prefixed(", ", say.Counts(online)),
		newTable([]string{"NAME", "=STATE", "ADDRESS", "=RTT", "=VERSION", "=LAST SEEN"}, st.Appliances, func(a control.Appliance) row {
			return row{a.Self, []cell{
				word(a.Name), coloured(a.State, a.State), word(say.OverTCP(a.Address, a.Transport)), lasting(a.RTTSeconds), word(a.Version), s.ago(a.LastSeenAt),
			}}
		}), "")
	first := "add one: sudo btrmesh task add SHARE --to APPLIANCE --pool POOL --every 300"
	if len(st.Appliances) == 1 {
		first = "pair another appliance first: sudo btrmesh pair invite"
	}
	section("SEND  "+say.Tally(len(st.Send), "task", sent),
		newTable([]string{"TASK", "SHARE", "TARGET", ">EVERY", ">LAG", "STATE"}, st.Send, func(t control.Task) row {
			state := strings.Join(append([]string{s.Outlook(t, s.now)}, s.Bounds(t.TaskSettings)...), ", ")
			return row{false, []cell{
				word(t.Name), word(t.Share), word(t.Target + ":" + t.TargetPool), frequency(t.EverySeconds), lasting(t.LagSeconds), coloured(state, t.State),
			}}
		}), first)
	section("RECEIVE  "+say.Tally(len(st.Receive), "replica", nil),
		newTable([]string{"REPLICA", "FROM", "POOL", ">LAG", "STATE"}, st.Receive, func(r control.Replica) row {
			return row{false, []cell{word(cmp.Or(r.Address, r.Name)), word(r.Source), word(r.Pool), lasting(r.LagSeconds), coloured(say.Replica(r), r.State)}}
		}), "to accept replicas: sudo btrmesh pool allow POOL APPLIANCE")
	if len(st.Pools) > 0 && len(st.Appliances) > 1 {
		section("POOLS  "+say.Tally(len(st.Pools), "pool", nil),
			newTable([]string{"APPLIANCE", "POOL", ">FREE", ">SIZE", "=PROFILE", ">REPLICAS", "=AS OF"}, st.Pools, func(p control.Pool) row {
				return row{p.Self, []cell{
					word(p.Appliance), word(p.Name), s.bytes(p.FreeBytes), s.bytes(p.SizeBytes), word(p.Profile), whole(p.Replicas), s.asOf(p.AsOf),
				}}
			}), "")
	}
	if len(st.MeshTasks) > 0 {
		section("MESH TASKS  "+say.Tally(len(st.MeshTasks), "task", elsewhere),
			newTable([]string{"APPLIANCE", "TASK", "TARGET", ">EVERY", ">LAG", "STATE", "=AS OF"}, st.MeshTasks, func(t control.MeshTask) row {
				return row{false, []cell{
					word(t.Appliance), word(t.Name), word(t.Target + ":" + t.TargetPool), frequency(t.EverySeconds),
					lasting(t.LagSeconds), coloured(s.Task(t.Task), t.State), s.asOf(t.AsOf),
				}}
			}), "")
	}
	if unheard := s.unheard(st, silent); len(unheard) > 0 {
		text += plain("") + plain(unheard...)
	}
	if len(st.Warnings) > 0 {
		text += plain("", "# Warnings") + plain(warningLines(st.Warnings, "#   ")...)
	}
	return text
}

// unheard names the appliances of which nothing is shown, and what is wrong with
// their pools; of those here the warnings tell.
func (s *session) unheard(st control.Status, silent []control.Silence) (lines []string) {
	for _, one := range silent {
		if one.AsOf.IsZero() && one.Pool == "" {
			lines = append(lines, "    "+say.Silence(one, s.now))
		}
	}
	for _, p := range st.Pools {
		if !p.Self {
			lines = append(lines, poolNotes(p, "    ")...)
		}
	}
	return lines
}

// warningLines lists warnings with their hints, each line behind a prefix.
func warningLines(list []control.Condition, prefix string) []string {
	var lines []string
	for _, w := range list {
		lines = append(lines, prefix+w.Text)
		for _, hint := range w.Hints {
			lines = append(lines, prefix+"  hint: "+hint)
		}
	}
	return lines
}

func (s *session) protectionTable(st control.Status) *table {
	colours := map[string]control.State{"": control.StateOK, control.Degraded: control.StateLate, control.Critical: control.StateFailed}
	return newTable([]string{"SHARE", "SOURCE", "=STATE", ">INTACT", "COPIES (AGE)"}, st.Protection, func(p control.Protection) row {
		state := coloured(strings.ReplaceAll(p.State, "_", " "), colours[p.Level])
		return row{false, []cell{word(p.Share), word(p.Appliance), state, whole(p.IntactCopies), word(say.Copies(p, s.now))}}
	})
}
