package main

import (
	"cmp"
	"errors"
	"fmt"

	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func runTaskRun(s *session) error {
	req := control.RunTask{Task: s.arg(0), Full: s.has(flagFull)}
	waiting := func(r control.RunStarted) []string { // describes a queued run and how to start it
		lines := []string{fmt.Sprintf("✓ %s run %d is queued: %s.", r.Task, r.Run, r.Waiting)}
		if r.Cure != "" {
			lines = append(lines, "  to start now: "+r.Cure)
		}
		return lines
	}
	if !s.has(flagWait) {
		return ask(s, control.RouteTaskRun, req, func(r control.RunStarted) []string {
			lines := []string{fmt.Sprintf("✓ %s run %d starts.", r.Task, r.Run)}
			switch {
			case r.Already:
				lines = []string{fmt.Sprintf("%s run %d is already running.", r.Task, r.Run)}
			case r.Waiting != "":
				lines = waiting(r)
			}
			return append(lines, shell.Command("  follow it: sudo btrmesh task run %s --wait", r.Task))
		})
	}
	a, err := call(s, control.RouteTaskRun, req)
	if err == nil && a.Value.Waiting != "" {
		err = s.note(waiting(a.Value)...)
	}
	if err != nil {
		return err
	}
	return s.awaitRun(a.Value)
}

// awaitRun follows a run and prints its result. It returns an error unless the replica is then up to date.
func (s *session) awaitRun(started control.RunStarted) error {
	task, run := started.Task, started.Run
	r, err := follow(s, control.RouteRunFollow, control.FollowRun{Task: task, Run: run},
		func(r control.Run) control.Run { return r }, func(control.Run) string {
			return fmt.Sprintf("%s run %d continues in the background. ", task, run) +
				shell.Command("Follow it: sudo btrmesh task run %[1]s --wait; stop it: sudo btrmesh task cancel %[1]s", task)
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
	case succeeded:
		if s.json {
			return nil // the last progress object is the result
		}
		return s.say("✓ %s run %d: %s", task, run, s.Done(r))
	}
	return fail.OfRun(r)
}

// follow displays a stream of items as progress and returns the last one. Ctrl-C does not cancel the work; it
// prints the message from left, which explains how to reattach.
func follow[Req, Item any](
	s *session, r control.Route[Req, Item], req Req, progress func(Item) control.Run, left func(Item) string,
) (last Item, err error) {
	bar := progressBar{session: s}
	err = control.Follow(s.ctx, s.client, r, req, func(a control.Answer[Item]) error {
		last = a.Value
		if s.json {
			return s.raw(a.Raw)
		}
		return bar.show(progress(last), a.Time)
	})
	err = errors.Join(err, bar.clear())
	if s.ctx.Err() != nil {
		err = s.interrupted(left(last))
	}
	return last, err
}

// await follows an operation to its end.
func await[Req any](
	s *session, route control.Route[Req, control.Operation], req Req, left func(subject string) string,
) (control.Operation, error) {
	last, err := follow(s, route, req, func(o control.Operation) control.Run {
		record := control.Record{Task: cmp.Or(o.Step, o.Subject), AppliedBytes: o.DoneBytes}
		r := control.Run{Record: record, BytesPerSecond: o.BytesPerSecond}
		if !o.EndedAt.IsZero() {
			r.Result = control.ResultOK
		}
		return r
	}, func(o control.Operation) string { return left(o.Subject) })
	if err == nil && last.Error != nil {
		err = last.Error
	}
	return last, err
}

func runTaskRestore(s *session) error {
	req := control.RestoreTask{Task: s.arg(0), As: s.text(flagAs), Snapshot: s.text(flagSnapshot), Tolerance: s.tolerance()}
	done, err := await(s, control.RouteTaskRestore, req, func(string) string {
		return "the restore continues in the background. Repeat the command to follow it."
	})
	if err != nil || s.json {
		return err
	}
	return s.say("✓ restored %s as a writable share from %s of task %s. Replication is not affected.%s",
		req.As, cmp.Or(say.Prefixed("snapshot ", cmp.Or(done.Snapshot, req.Snapshot)), "the newest replicated snapshot"), req.Task,
		say.Prefixed(" Warning: ", done.Warning))
}
