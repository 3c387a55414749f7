package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func runTaskRun(s *session) error {
	req := control.RunTask{Task: s.arg(0), Full: s.has(flagFull)}
	if !s.has(flagWait) {
		return ask(s, control.RouteTaskRun, req, func(r control.RunStarted) []string {
			lines := startedLines(r)
			for _, inner := range r.Nested {
				lines = append(lines, startedLines(inner)...)
			}
			if req.Full && len(r.Nested) > 0 {
				lines = append(lines, fmt.Sprintf("--full applies only to %s. A nested task that is refused needs its own --full.", r.Task))
			}
			return append(lines, "  "+hint.TaskRun.For(r.Task).Switch("--wait").Intro("follow it").String())
		})
	}
	a, err := call(s, control.RouteTaskRun, req)
	if err != nil {
		return err
	}
	all := []control.RunStarted{a.Value}
	for _, inner := range a.Value.Nested {
		waitsForOwnWindow := !inner.Cure.IsZero() && inner.Waiting != a.Value.Waiting
		if !waitsForOwnWindow {
			all = append(all, inner)
		} else if err := s.note(startedLines(inner)...); err != nil {
			return err
		}
	}
	if s.json { // scripts take the last object for the result of the named task
		slices.Reverse(all)
	}
	return s.awaitRuns(all)
}

// startedLines describes a requested run and, if it is queued, how to start it.
func startedLines(r control.RunStarted) []string {
	switch {
	case r.Already:
		return []string{fmt.Sprintf("%s run %d is already running.", r.Task, r.Run)}
	case r.Waiting == "":
		return []string{fmt.Sprintf("✓ %s run %d starts.", r.Task, r.Run)}
	}
	lines := []string{fmt.Sprintf("✓ %s run %d is queued: %s.", r.Task, r.Run, r.Waiting)}
	if !r.Cure.IsZero() {
		lines = append(lines, "  to start now: "+r.Cure.String())
	}
	return lines
}

// awaitRuns follows each run to its end. It returns the first failure, which mentions the others.
func (s *session) awaitRuns(all []control.RunStarted) error {
	var first *problem.Error
	for _, started := range all {
		if started.Waiting != "" {
			if err := s.note(startedLines(started)...); err != nil {
				return err
			}
		}
		err := s.awaitRun(started)
		switch {
		case err == nil:
		case len(all) == 1 || s.ctx.Err() != nil:
			return err
		case first == nil:
			first = problem.AsError(err).Fact("in task %s", started.Task)
		default:
			first = first.Fact("also in task %s: %s", started.Task, problem.AsError(err).Msg)
		}
	}
	if first != nil {
		return first
	}
	return nil
}

// awaitRun follows a run and prints its result. It returns an error unless the replica is then up to date.
func (s *session) awaitRun(started control.RunStarted) error {
	task, run := started.Task, started.Run
	r, err := follow(s, control.RouteRunFollow, control.FollowRun{Task: task, Run: run},
		func(r control.Run) control.Run { return r }, func(control.Run) string {
			return fmt.Sprintf("%s run %d continues in the background. ", task, run) +
				fmt.Sprintf("Follow it: %s; stop it: %s", hint.TaskRun.For(task).Switch("--wait"), hint.TaskCancel.For(task))
		})
	succeeded := r.Result == control.ResultOK || r.Result == control.ResultUnchanged
	switch {
	case err != nil:
		return err
	case !r.Result.Final():
		return fail.RunFailed(task, run, "the daemon did not report a result")
	case succeeded && r.AsOf.Before(started.AskedAt):
		started.Run++
		note := fmt.Sprintf("%s run %d sent an earlier snapshot; run %d sends the changes made since.", task, run, started.Run)
		return errors.Join(s.note(note), s.awaitRun(started))
	case r.Skipped:
		started.Run++
		note := fmt.Sprintf("%s run %d could not send an earlier snapshot (%s); run %d sends the current state.",
			task, run, r.Reason, started.Run)
		return errors.Join(s.note(note), s.awaitRun(started))
	case succeeded:
		if s.json {
			return nil // the last progress object is the result
		}
		return s.say("✓ %s run %d: %s", task, run, s.Done(r))
	}
	return control.RunError(r)
}

// follow displays a stream of items as progress and returns the last one. Ctrl-C does not cancel the work; it
// prints the message from left, which explains how to reattach.
func follow[Req, Item any](
	s *session, r control.Route[Req, Item], req Req, progress func(Item) control.Run, left func(Item) string,
) (last Item, err error) {
	return followWith(s, r, req, func(bar *progressBar, item Item, now time.Time) error { return bar.show(progress(item), now) }, left)
}

// followWith is like follow, for items that are not a single run.
func followWith[Req, Item any](
	s *session, r control.Route[Req, Item], req Req, show func(*progressBar, Item, time.Time) error, left func(Item) string,
) (last Item, err error) {
	bar := progressBar{session: s}
	err = control.Follow(s.ctx, s.client, r, req, func(a control.Answer[Item]) error {
		last = a.Value
		s.answeredBy(a.Head)
		if s.json {
			return s.raw(a.Raw)
		}
		return show(&bar, last, a.Time)
	})
	err = errors.Join(err, bar.clear())
	if s.ctx.Err() != nil {
		err = s.interrupted(left(last))
	}
	return last, err
}

// asRun describes an operation for the progress bar.
func asRun(o control.Operation) control.Run {
	record := control.Record{Task: cmp.Or(o.Step, o.Subject), AppliedBytes: o.DoneBytes}
	r := control.Run{Record: record, BytesPerSecond: o.BytesPerSecond}
	if !o.EndedAt.IsZero() {
		r.Result = control.ResultOK
	}
	return r
}

// await follows an operation to its end.
func await[Req any](
	s *session, route control.Route[Req, control.Operation], req Req, left func(control.Operation) string,
) (control.Operation, error) {
	last, err := follow(s, route, req, asRun, left)
	if err == nil && last.Error != nil {
		err = last.Error
	}
	if lost, ok := errors.AsType[*problem.Error](err); ok && lost.Code == problem.CodeDaemonUnreachable {
		return last, lost.Fact("repeat the command when the daemon runs again")
	}
	return last, err
}
