package source

import (
	"errors"
	"math"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/certs"
	"btrmesh/internal/jitter"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// The functions of this file decide what a run that did not succeed means for its task. They are pure.

// outcome has the facts about such a run.
type outcome struct {
	run     state.Run // as far as it came
	err     error
	failure *problem.Error // err, explained for the owner
	verdict state.RunState // Failed, Cancelled or Paused

	isTargetAsleep    bool // its appliance is off, and may be
	isDiskAway        bool // its disk is unplugged, and may be
	wasNeedlesslyFull bool // it was to send everything, although an incremental run is possible
	mayBeDeltaFailure bool
	sendsBacklog      bool // its snapshot has waited for the target
	sendsCurrent      bool // that snapshot is also the present state of the share
}

// ending says how a run is recorded.
type ending uint8

const (
	ended          ending = iota // with its verdict
	postponed                    // not at all: it has to wait, which is no failure
	failedInCommit               // with its error, but still open; the next run asks whether the target has the snapshot
	unanswered                   // as it is; the next run asks likewise
)

func (o outcome) ending() ending {
	switch {
	case o.waitsFor() != "":
		return postponed
	case o.run.State != state.Committing || provesNoCommit(o.err):
		return ended
	case errors.As(o.err, new(*wire.Refusal)):
		return failedInCommit
	}
	return unanswered
}

// waitsFor returns why the run has to wait, or "".
func (o outcome) waitsFor() phrase.Text {
	hasBegun := o.run.State != state.Planned
	switch {
	case !hasBegun && runs.Refused(o.err, wire.Busy):
		return o.failure.Msg.Clause()
	case !hasBegun && o.isDiskAway:
		return plan.AwayReason
	case !hasBegun && o.isTargetAsleep:
		return plan.AsleepReason
	case errors.As(o.err, new(*awaitsRelativeError)):
		return phrase.Cause(o.err)
	case !hasBegun && errors.Is(o.err, errReverting):
		return errReverting.Msg.Clause()
	}
	return ""
}

// advance returns t with the progress and the findings that it has after the run.
func (o outcome) advance(t state.Task, at moment) state.Task {
	recorded := o.run
	recorded.Code = o.failure.Code
	recorded.Args = o.failure.Args
	recorded.Advice = o.failure.Added()
	switch o.ending() {
	case postponed:
		t.Busy = o.waitsFor().String()
		t.NextTry = at.now.Add(plan.BusyRetry(at.retryJitter(t)))
		return t
	case unanswered:
		return at.rescheduled(t, o.verdict)
	case ended:
		recorded.State = o.verdict
	case failedInCommit:
	}
	hasFailed := o.verdict == state.Failed

	t.Stalled = stalled(t.Stalled, o.run, o.err)
	t.DeltaFailed = t.DeltaFailed || o.mayBeDeltaFailure
	if hasFailed && o.wasNeedlesslyFull && !contact.WasLost(recorded) {
		t.FullRequested = false // retrying it would block incremental runs
	}
	t = at.rescheduled(t, o.verdict)
	if hasFailed {
		t.FailedRun = standingFailure(t.FailedRun, recorded, o.run.State != state.Planned)
	}
	// An old snapshot may have an unreadable or huge file that the share no longer has, so the next run sends the current state.
	blocksBacklog := hasFailed && mayDependOnContent(o.err, t.Stalled)
	t.SkipBacklog = blocksBacklog && o.sendsBacklog && !o.sendsCurrent && !t.SkipBacklog
	switch {
	case t.SkipBacklog:
		t.RunRequested = at.now
	case o.sendsBacklog && !at.isRequestedSince(t, o.run.Started):
		t.RunRequested = time.Time{} // an unfulfilled request would bypass the backoff
	}
	if runs.Refused(o.err, wire.ReplicaPromoted) {
		lifecycle.Record(&t, lifecycle.Promoted, at.now)
	}
	return t
}

// provesNoCommit reports whether err proves that nothing was committed. A target that fails during
// the commit may still have the snapshot.
func provesNoCommit(err error) bool {
	no, ok := errors.AsType[*wire.Refusal](err)
	if !ok {
		return false
	}
	switch no.Code {
	case wire.Internal, wire.IO, wire.ShuttingDown, wire.NotGranted, wire.PoolAbsent:
		return false
	default:
		return true
	}
}

// stalled returns the number of consecutive resumes that made no progress despite a working
// connection. A diverged stream or an unreadable snapshot can never be resumed, so it gives the maximum.
func stalled(before uint32, rec state.Run, err error) uint32 {
	switch {
	case errors.Is(err, sendstream.ErrDiverged), errors.As(err, new(*btrfs.UnreadableError)):
		return math.MaxUint8
	case rec.State == state.Planned,
		errors.Is(err, stream.ErrLost), errors.Is(err, stream.ErrGoodbye), errors.Is(err, stream.ErrStalled):
		return before
	case rec.AppliedBytes > rec.ResumedBytes:
		return 0
	}
	return min(before+1, math.MaxUint8)
}

// moment is a reading of an appliance's wall clock.
type moment struct {
	appliance certs.ID
	now       time.Time
}

// rescheduled returns t with its next attempt after a run that ended in the given state. Failures back
// off; a cancelled or paused run returns to the schedule.
func (at moment) rescheduled(t state.Task, end state.RunState) state.Task {
	if end == state.Cancelled {
		t.RunRequested = time.Time{}
		t.FullRequested = false
	}
	if end == state.Cancelled || end == state.Paused {
		t.Failures = 0
		t.NextTry = time.Time{}
		return t
	}
	if t.Failures == 0 || t.FailingSince.IsZero() {
		t.FailingSince = at.now
	}
	t.Failures++
	every := time.Duration(t.EverySeconds) * time.Second
	t.NextTry = at.now.Add(plan.Backoff(int(t.Failures), every, at.retryJitter(t)))
	return t
}

// retryJitter returns a number in [0,1) that differs between appliances, tasks and attempts. The minute
// tells apart the attempts at a busy target, which nothing counts.
func (at moment) retryJitter(t state.Task) float64 {
	return jitter.New(at.appliance, t.Name, t.NextRun, t.Failures, at.now.Minute()).Fraction()
}

// isRequestedSince reports whether a run of t was requested after since. A request that is dated in the future
// precedes a correction of the clock. It must not count, or it would start runs until that date.
func (at moment) isRequestedSince(t state.Task, since time.Time) bool {
	return t.RunRequested.After(since) && !t.RunRequested.After(at.now)
}
