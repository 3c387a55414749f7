package main

import (
	"errors"
	"fmt"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
)

// runTaskHandOver starts a handover, or finds one that has begun, and follows it to its end.
func runTaskHandOver(s *session) error {
	req := control.TaskRequest{Task: s.arg(0), Dry: s.dry}
	if s.dry.DryRun {
		return ask(s, control.RouteTaskHandOver, req, func(control.TaskChange) []string { return nil })
	}
	display := handoverDisplay{session: s, bar: progressBar{session: s}}
	err := control.Follow(s.ctx, s.client, control.RouteTaskHandOverFollow, req, display.show)
	if clearErr := display.bar.clear(); clearErr != nil {
		return errors.Join(err, clearErr)
	}
	switch {
	case s.ctx.Err() != nil && display.last.Begun:
		return s.interrupted(hint.TaskTakeback.For(req.Task).Intro("the handover continues in the background. Undo it").String())
	case s.ctx.Err() != nil:
		return s.interrupted("the handover has not begun. Its first run continues in the background.")
	case err != nil:
		return err
	case display.last.Done == nil:
		return problem.Errorf(problem.CodeRunFailed, "the daemon did not report the end of the handover.").
			Hint(hint.TaskHandover.For(req.Task))
	}
	done := *display.last.Done
	done.Warnings = s.notOnScreen(done.Warnings)
	return s.block(handedOverLines(done)...)
}

// handoverDisplay shows the progress of a handover.
type handoverDisplay struct {
	*session
	bar  progressBar
	last control.Handover
}

func (d *handoverDisplay) show(a control.Answer[control.Handover]) error {
	before, now := d.last, a.Value
	d.last = now
	succeeded := now.Result == control.ResultOK || now.Result == control.ResultUnchanged
	switch {
	case d.json:
		return d.raw(a.Raw)
	case now.Caveat != "":
		return d.warnOnce([]string{now.Caveat})
	case now.Waiting != "" && now.Waiting != before.Waiting:
		return errors.Join(d.bar.clear(), d.note("waiting: "+now.Waiting))
	case now.Begun:
		return d.bar.showStep(now.Step)
	case !succeeded:
		return d.bar.show(now.Run, a.Time)
	case before.Task == now.Task && before.Number == now.Number && before.Result == now.Result:
		return nil
	}
	if err := d.bar.clear(); err != nil {
		return err
	}
	return d.say("✓ %s run %d: %s", now.Task, now.Number, d.Done(now.Run))
}

func handedOverLines(c control.TaskChange) []string {
	t := *c.Task
	summary := fmt.Sprintf("✓ %s has a complete copy of %s. The share is now read-only here, and task %s is disabled.",
		t.Target, t.Share, t.Name)
	if len(c.Warnings) > 0 {
		summary = fmt.Sprintf("%s is read-only here now, and %s is disabled. Warning: %s.", t.Share, t.Name, strings.Join(c.Warnings, "; "))
	}
	return []string{
		summary,
		"  " + hint.ReplicaPromote.For(t.Replica).With("--reverse-every", input.SecondsText(t.EverySeconds)).On(t.Target).Intro("next,").String(),
		"  " + hint.TaskTakeback.For(t.Name).Intro("to undo").String(),
	}
}
