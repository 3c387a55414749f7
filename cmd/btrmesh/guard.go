package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const (
	flagNewerWork boolFlag = "newer-work"
	flagRoutine   boolFlag = "routine"
)

func acknowledgeCommand() command {
	return leaf{
		name: "acknowledge", args: []string{"[SHARE...]"}, dry: true, slow: true, run: runAcknowledge, reach: reachAll,
		flags: []cli.Flag{
			flagFrom.define("only the shares of the appliance `NAME`"),
			flagSnapshot.define("end only the alarm of `SNAPSHOT` of one share or replica, of either kind"),
			flagNewerWork.define("end the alarms about work that a restore left out instead; retention may then delete it"),
			flagRoutine.define("such changes are normal for SHARE: raise no alarm for up to twice as many files, unless they become unreadable"),
		},
		help: commandDoc{
			summary: "End the mass-change alarms, for all shares of an incident",
			details: "With the owner's passphrase, it ends them on all your appliances. Otherwise a target also ends the source's alarm, " +
				"but a source cannot end those of its targets. " +
				"The snapshots from before the changes stay pinned for at least a week.",
			examples: []string{
				"sudo btrmesh acknowledge --from nas-a", "sudo btrmesh acknowledge scans --routine",
				"sudo btrmesh acknowledge photos@nas-a --snapshot 20261222T140000Z",
			},
		},
	}.command()
}

func runAcknowledge(s *session) error {
	if err := s.rejectEmpty(flagSnapshot); err != nil { // it would end all alarms
		return err
	}
	req := control.Acknowledge{
		Shares: s.args(), From: s.text(flagFrom), Snapshot: s.text(flagSnapshot),
		NewerWork: s.has(flagNewerWork), Routine: s.has(flagRoutine), Dry: s.dry,
	}
	return ask(s, control.RouteAcknowledge, req, func(done control.Acknowledged) []string {
		var lines []string
		for _, change := range done.Changes {
			lines = append(lines, s.acknowledged(change)...)
		}
		for _, other := range done.Others {
			if other.Result == nil {
				continue
			}
			for _, change := range other.Result.Changes {
				lines = append(lines, each(s.acknowledged(change), func(line string) string { return line + " (" + other.Appliance + ")" })...)
			}
			lines = append(lines, s.forwardedFrom(other.Appliance, other.Result.Undecided.Strings()...)...)
		}
		if len(done.Accepted) > 0 || len(done.Changes) > len(done.Shares) {
			lines = append(lines, "✓ Ended this appliance's warning about "+strings.Join(done.Shares, ", ")+".")
		}
		lines = append(lines, done.Undecided.Strings()...)
		hasNext := false
		for _, routine := range done.Routines {
			lines = append(lines, "✓ "+say.Routine(routine), "  to undo it: "+routine.Undo.String())
			lines = append(lines, each(routine.Next.Strings(), func(fix string) string { return "  each target decides for itself; " + fix })...)
			hasNext = hasNext || len(routine.Next) > 0
		}
		if hasNext {
			return lines
		}
		if len(lines) == 0 && req.Snapshot != "" {
			return []string{req.Shares[0] + " has no such alarm; nothing changed."}
		}
		if len(lines) == 0 && req.NewerWork {
			return []string{"This appliance has no such alarm about newer work; nothing changed."}
		}
		if len(lines) == 0 {
			lines = []string{"This appliance has no such mass-change alarm; nothing changed."}
		}
		for _, holder := range done.Elsewhere {
			lines = append(lines, hint.Acknowledge.Introf("  %s has its own alarm, which only it can end. On %s", holder, holder).String())
		}
		return lines
	})
}

func runReplicaGuard(s *session) error {
	req := control.SetGuard{Replica: s.arg(0), Guard: s.arg(1), Dry: s.dry}
	return ask(s, control.RouteReplicaGuard, req, func(c control.GuardChange) []string {
		lines := []string{fmt.Sprintf("✓ The guard of %s is %s.", c.Replica, describeGuard(c.Guard, c.OnSource))}
		if c.OnSource {
			lines = append(lines, "  This applies to the share's local snapshots. Any copies keep their own settings.")
		}
		if c.EndedRoutine {
			lines = append(lines, "  Its mass changes no longer count as routine, in any place of this appliance.")
		}
		if c.RoutineFiles > 0 {
			lines = append(lines, "  "+say.Routine(control.Routine{Share: c.Replica, Files: c.RoutineFiles}))
		}
		if n := int64(len(c.Acknowledged)); n > 0 {
			lines = append(lines, "  Acknowledged "+quantity.Count(n, "mass change")+"; snapshot list shows how long they stay pinned.")
		}
		return lines
	})
}

func describeGuard(setting string, onSource bool) string {
	switch setting {
	case control.GuardDefault:
		if onSource {
			return "that of its strictest place, or else the default"
		}
		return "that of its grant"
	case control.GuardOff:
		return "off"
	case control.GuardRotating:
		return "set for rotating files: only a mass change within one run raises an alarm"
	}
	return "set to " + setting
}

// acknowledged describes the result of acknowledging alarms.
func (s *session) acknowledged(c control.SnapshotChange) []string {
	switch {
	case c.Pin == nil:
		return []string{fmt.Sprintf("✓ Acknowledged snapshot %s of %s. Retention may now delete it.", c.Snapshots[0], c.Share)}
	case len(c.Snapshots) > 1:
		return []string{fmt.Sprintf("✓ Acknowledged %d mass changes of %s. Snapshots %s stay pinned.",
			len(c.Snapshots), c.Share, strings.Join(c.Snapshots, ", "))}
	default:
		return []string{fmt.Sprintf("✓ Acknowledged the mass change of %s. Snapshot %s stays %s.", c.Share, c.Snapshots[0], s.Pin(*c.Pin))}
	}
}
