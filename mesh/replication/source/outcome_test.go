package source

import (
	"errors"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

func TestOutcome_Advance(t *testing.T) {
	now := time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)
	requested := now.Add(-time.Hour) // before the run
	endedIn := func(stage state.RunState, err error, code string, change func(*outcome)) outcome {
		o := outcome{
			run: state.Run{Record: task.Record{Number: 7, Started: now.Add(-time.Minute)}, State: stage},
			err: err, failure: problem.Errorf(code, "the reason."), verdict: state.Failed,
		}
		if change != nil {
			change(&o)
		}
		return o
	}
	busy, full, faulty := &wire.Refusal{Code: wire.Busy}, &wire.Refusal{Code: wire.NoSpace}, &wire.Refusal{Code: wire.IO}
	interrupted := errors.New("interrupted")
	type result struct {
		ending       ending
		failures     uint32
		failedRun    uint64
		busy         string
		retries      bool // after a delay
		isFull       bool
		skipsBacklog bool
		requested    time.Time
	}
	for name, c := range map[string]struct {
		outcome
		want result
	}{
		"busy target": {
			endedIn(state.Planned, busy, "", nil),
			result{ending: postponed, failures: 1, busy: "the reason", retries: true, isFull: true, requested: requested},
		},
		"unplugged disk": {
			endedIn(state.Planned, interrupted, problem.CodePoolAbsent, func(o *outcome) { o.isDiskAway = true }),
			result{ending: postponed, failures: 1, busy: plan.AwayReason, retries: true, isFull: true, requested: requested},
		},
		"target falls asleep during the transfer": {
			endedIn(state.Sending, stream.ErrLost, problem.CodeConnectionLost, func(o *outcome) {
				o.isTargetAsleep = true
				o.verdict = state.Paused
			}),
			result{ending: ended, isFull: true, requested: requested},
		},
		"cancelled": {
			endedIn(state.Sending, interrupted, problem.CodeRunCancelled, func(o *outcome) { o.verdict = state.Cancelled }),
			result{ending: ended},
		},
		"lost connection keeps the request for a full run": {
			endedIn(state.Sending, stream.ErrLost, problem.CodeConnectionLost, func(o *outcome) { o.wasNeedlesslyFull = true }),
			result{ending: ended, failures: 2, retries: true, isFull: true, requested: requested},
		},
		"refusal ends it": {
			endedIn(state.Sending, full, problem.CodeNoSpace, func(o *outcome) { o.wasNeedlesslyFull = true }),
			result{ending: ended, failures: 2, failedRun: 7, retries: true, requested: requested},
		},
		"old snapshot does not fit": {
			endedIn(state.Sending, full, problem.CodeNoSpace, func(o *outcome) { o.sendsBacklog = true }),
			result{ending: ended, failures: 2, failedRun: 7, retries: true, isFull: true, skipsBacklog: true, requested: now},
		},
		"old snapshot is interrupted": {
			endedIn(state.Sending, stream.ErrLost, problem.CodeConnectionLost, func(o *outcome) { o.sendsBacklog = true }),
			result{ending: ended, failures: 2, retries: true, isFull: true},
		},
		"commit is refused": {
			endedIn(state.Committing, full, problem.CodeNoSpace, nil),
			result{ending: ended, failures: 2, failedRun: 7, retries: true, isFull: true, requested: requested},
		},
		"target fails during the commit": {
			endedIn(state.Committing, faulty, problem.CodeInternal, nil),
			result{ending: failedInCommit, failures: 2, failedRun: 7, retries: true, isFull: true, requested: requested},
		},
		"answer to the commit is lost": {
			endedIn(state.Committing, stream.ErrLost, problem.CodeConnectionLost, nil),
			result{ending: unanswered, failures: 2, retries: true, isFull: true, requested: requested},
		},
	} {
		before := state.Task{
			Name: "photos", EverySeconds: 300,
			Failures: 1, FullRequested: true, RunRequested: requested,
		}
		after := c.advance(before, moment{now: now})
		got := result{
			c.ending(), after.Failures, after.FailedRun, after.Busy, after.NextTry.After(now), after.FullRequested, after.SkipBacklog,
			after.RunRequested,
		}
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
		after.Progress = before.Progress
		after.Findings = before.Findings
		if after != before {
			t.Errorf("%s: the run changed the owner's choices to %+v", name, after)
		}
	}
}
