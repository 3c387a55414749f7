package source

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/internal/jitter"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// become moves the run to the next state and stores it. The first call also advances the
// task's run number and clears a request that this run satisfies.
func (s *sending) become(next state.RunState, change func(*state.Tx, *state.Run) error) error {
	first := s.run.Stored().State == state.Planned
	return s.run.Become(next, func(tx *state.Tx, rec *state.Run) error {
		if first {
			err := s.change(tx, func(t *state.Task) {
				t.NextRun, t.Busy, t.Begun = rec.Number+1, "", cmp.Or(s.snap.Origin, t.Begun)
				s.fulfil(t, rec)
			})
			if err != nil {
				return err
			}
		}
		if next == state.Sending {
			if err := s.endRefusal(tx); err != nil {
				return err
			}
		}
		if err := change(tx, rec); err != nil || !next.Final() || !s.isRestore() || s.task.Enabled {
			return err
		}
		return tx.DeleteTask(s.task.Name)
	})
}

// fulfil clears a run request that was made before the snapshot was taken.
func (s *sending) fulfil(t *state.Task, rec *state.Run) {
	rec.AsOf = s.asOf
	if t.FullRequested && !s.task.FullRequested {
		return // asked for during this run, which may fail for want of it
	}
	if s.round != nil && s.svc.rounds.isRequestedAfter(t.Name, s.round) { // the dump is too old, so another run follows
		rec.AsOf = s.round.started
		return
	}
	if s.asOf.IsZero() || !s.svc.isRequestedSince(*t, s.asOf) {
		t.RunRequested = time.Time{}
	}
}

// isRequestedSince reports whether a run of t was requested after since. A request that is dated in the future
// precedes a correction of the clock. It must not count, or it would start runs until that date.
func (svc *Service) isRequestedSince(t state.Task, since time.Time) bool {
	return t.RunRequested.After(since) && !t.RunRequested.After(svc.Now())
}

// recheckShare checks whether the share still equals the sent snapshot. If so, this run also
// satisfies a request that arrived during it.
func (s *sending) recheckShare(ctx context.Context) {
	t, err := state.Read(s.svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(s.task.Name) })
	if err != nil || !t.RunRequested.After(s.asOf) {
		return
	}
	now, same := s.svc.Now(), false
	if share, received := s.share, s.received; s.isForwarding() {
		err = s.locateReplica(ctx)
		same = s.received.Local == received.Local
		s.share, s.received = share, received
	} else {
		var changed uint64
		changed, err = s.generation(ctx)
		hasParts := len(s.share.Nested) > 0 // they or their tasks may have changed
		same = s.snap.ShareUUID == s.share.UUID && s.snap.OTransID >= changed && !hasParts
	}
	if err == nil && same {
		s.asOf = now
	}
}

// isRestoreFinished reports whether a restore task is finished: its snapshot was delivered, is no
// longer wanted, or is gone.
func (s *sending) isRestoreFinished(err error) bool {
	isRefused := s.run.Stored().State == state.Planned && (runs.Refused(err, wire.NotGranted) || errors.As(err, new(*runs.ShareGoneError)))
	return s.isRestore() && (err == nil || isRefused)
}

// change modifies the stored task and updates s.task.
func (s *sending) change(tx *state.Tx, change func(*state.Task)) error {
	return tx.ChangeTask(s.task.Name, func(t *state.Task) {
		change(t)
		s.task = *t
	})
}

// committed records the target's acknowledgement. The sent snapshot becomes the next parent.
func (s *sending) committed(ctx context.Context, sent *multicast) error {
	noteFlags := s.findInodeFlags(ctx, sent)
	s.recheckShare(ctx)
	err := s.become(state.Done, func(tx *state.Tx, rec *state.Run) error {
		rec.AppliedBytes = rec.StreamBytes
		return errors.Join(s.markFresh(tx, s.snap.Origin, s.snap.Name, s.asOf), s.change(tx, func(t *state.Task) {
			t.FullRequested = t.FullRequested && rec.Kind != state.Full
			t.ReplicaPath, t.Took = s.have.ReplicaPath, 0
			if rec.Kind == state.Incremental { // a full run does not predict the duration of the next
				t.Took = rec.Ended.Sub(rec.Started)
			}
			s.fulfil(t, rec)
			t.SkipBacklog = false
			noteFlags(t)
			t.RunRequested = cmp.Or(t.RunRequested, s.followUp())
			if t.FullRequested { // during this run
				t.RunRequested = s.svc.Now()
			}
		}), s.handOver(tx, s.snap.OTransID >= s.changed))
	})
	if err != nil {
		return err
	}
	if !s.isRestore() {
		s.svc.Inventory.NoteCommit(s.task, s.sent)
	}
	s.have.Snapshots = slices.Insert(s.have.Snapshots, 0, wire.Held{UUID: s.snap.Origin, CTransID: s.snap.CTransID, Taken: s.snap.Time})
	s.here = append(slices.DeleteFunc(s.here, func(snap btrfs.Snapshot) bool { return snap.UUID == s.snap.UUID }), s.snap)
	s.continueBacklog(ctx, s.snap)
	err = s.clearSentBacklog(ctx)
	s.prune(ctx, plan.Decision{})
	return err
}

// markFresh records on the task the newest snapshot on the target and the time up to which it
// is current.
func (s *sending) markFresh(tx *state.Tx, base btrfs.UUID, name string, at time.Time) error {
	return s.change(tx, func(t *state.Task) {
		t.Base, t.LastCommitted, t.CommittedAt = base, name, s.svc.Now()
		if s.isForwarding() {
			t.ShareUUID = s.received.Share
		}
		if at.After(t.FreshAt) || t.FreshAt.After(s.svc.Now()) { // a clock that was ahead
			t.FreshAt = at
		}
		t.Failures, t.NextTry, t.Stalled, t.BacklogProblem = 0, time.Time{}, 0, ""
		t.DeltaFailed = false
		t.FailedRun = 0
		lifecycle.Record(t, lifecycle.Committed, t.CommittedAt)
	})
}

// settle closes earlier runs whose outcome the source did not learn. It uses the target's
// history, or else the target's snapshots.
func (s *sending) settle(open []state.Run) error {
	for _, rec := range open {
		r, ended := runs.New(s.svc.Store, s.svc.Log, rec, nil).WithClock(s.svc.Now), reportedOutcome(rec, s.have)
		next := contact.EndStates()[ended.Outcome]
		err := r.Become(next, func(tx *state.Tx, rec *state.Run) error {
			if next == state.Done {
				return s.settled(tx, rec, ended)
			}
			if rec.Code == "" { // the target had not said why
				code := map[state.RunState]string{state.Cancelled: problem.CodeRunCancelled, state.Paused: problem.CodeRunPaused}[next]
				why := problem.Errorf(cmp.Or(code, problem.CodeConnectionLost), "the run was interrupted before the target committed it.")
				rec.Code, rec.Args = why.Code, why.Args
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func reportedOutcome(rec state.Run, have wire.Have) wire.Ended {
	for _, e := range have.Ended {
		if _, known := contact.EndStates()[e.Outcome]; known && e.Run == rec.Number {
			return e
		}
	}
	for _, h := range have.Snapshots {
		if h.UUID == rec.SnapshotUUID {
			return wire.Ended{Run: rec.Number, Outcome: wire.EndedOK, DataBytes: rec.DataBytes}
		}
	}
	return wire.Ended{Run: rec.Number, Outcome: wire.EndedFailed}
}

// settled records a run that turned out to have succeeded.
func (s *sending) settled(tx *state.Tx, rec *state.Run, ended wire.Ended) error {
	fresh := rec.Started
	for _, h := range s.have.Snapshots {
		if h.UUID == rec.SnapshotUUID {
			fresh, rec.StreamBytes = h.Taken, max(rec.StreamBytes, h.Bytes)
		}
	}
	rec.DataBytes = ended.DataBytes // only the target has the count after a crash or outage
	rec.AppliedBytes, rec.Code, rec.Args = rec.StreamBytes, "", nil
	return errors.Join(s.markFresh(tx, rec.SnapshotUUID, rec.Snapshot, fresh), s.change(tx, func(t *state.Task) {
		t.FullRequested = t.FullRequested && rec.Kind != state.Full
	}))
}

// finish records the result of a run that did not succeed.
func (s *sending) finish(ctx context.Context, err error) error {
	if err == nil || s.run.Stored().State.Final() {
		return nil
	}
	next, why := runs.Verdict(ctx, err)
	failure := s.withRemedy(s.svc.Contact.Explainer(s.task.Target, s.task).Explain(why), why)
	isAsleep := next == state.Failed && s.foundTargetAsleep(ctx, failure.Code)
	if isAsleep { // it resumes when the target is back
		next = state.Paused
	}
	rec := s.run.Record()
	resumes := stalled(s.task.Stalled, rec, err)
	deltaFailed := mayBeDeltaFailure(rec, err) || s.mayBeBaseFailure(ctx, err)
	wasAccepted := rec.State != state.Planned
	isOver := s.isRestoreFinished(err)
	if no, ok := errors.AsType[*wire.Refusal](err); ok && no.Code == wire.ReplicaPromoted && no.Args[contact.ArgReverseTask] != "" {
		isOver = true
		event.TaskRetired(s.task.Name).Publish(s.svc.Log)
	}
	end := func(tx *state.Tx, rec *state.Run) error {
		rec.Code, rec.Args = failure.Code, failure.Args
		stored := s.change(tx, func(t *state.Task) {
			t.Stalled, t.DeltaFailed = resumes, t.DeltaFailed || deltaFailed
			if s.task.FullRequested && s.hasParent && next == state.Failed && !contact.WasLost(*rec) {
				t.FullRequested = false // retrying it would block incremental runs
			}
			s.svc.reschedule(t, next)
			if next == state.Failed {
				t.FailedRun = standingFailure(t.FailedRun, *rec, wasAccepted)
			}
			s.failBacklog(t, next == state.Failed && mayDependOnContent(err, resumes))
			rec.Skipped = t.SkipBacklog
			if runs.Refused(err, wire.ReplicaPromoted) {
				lifecycle.Record(t, lifecycle.Promoted, s.svc.Now())
			}
		})
		if stored != nil || !isOver {
			return stored
		}
		return s.apply(tx, lifecycle.Superseded)
	}
	switch {
	case runs.Refused(err, wire.Busy) && rec.State == state.Planned:
		return s.waitTurn(strings.TrimSuffix(failure.Msg, "."))
	case rec.State == state.Planned && s.foundDiskAway(ctx, err):
		return s.waitTurn(plan.AwayReason)
	case rec.State == state.Planned && isAsleep:
		return s.waitTurn(plan.AsleepReason)
	case errors.As(err, new(*awaitsRelativeError)):
		return s.waitTurn(err.Error())
	case errors.Is(err, errReverting) && rec.State == state.Planned:
		return s.waitTurn(strings.TrimSuffix(errReverting.Msg, "."))
	case rec.State != state.Committing || settles(err):
		return s.become(next, end)
	case errors.As(err, new(*wire.Refusal)):
		s.svc.Log.Warn("the target failed during the commit; the next run will ask for the result", "task", s.task.Name,
			"run", rec.Number, "err", err)
		return s.run.Become(state.Committing, end)
	default:
		s.svc.Log.Warn("answer lost, the next run asks the target", "task", s.task.Name, "run", rec.Number, "err", err)
		return s.svc.Store.Update(func(tx *state.Tx) error {
			return s.change(tx, func(t *state.Task) { s.svc.reschedule(t, next) })
		})
	}
}

// settles reports whether err proves that nothing was committed. A target that fails during
// the commit may still have the snapshot.
func settles(err error) bool {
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

// waitTurn postpones the task while the target is busy. This is not a failure and is not
// recorded in the history.
func (s *sending) waitTurn(busy string) error {
	return s.svc.Store.Update(func(tx *state.Tx) error {
		return s.change(tx, func(t *state.Task) {
			t.Busy = busy
			t.NextTry = s.svc.Now().Add(plan.BusyRetry(s.svc.retryJitter(t)))
		})
	})
}

// reschedule sets the next attempt after a run that ended in the given state. Failures back
// off; a cancelled or paused run returns to the schedule.
func (svc *Service) reschedule(t *state.Task, end state.RunState) {
	switch end {
	case state.Cancelled:
		t.RunRequested, t.FullRequested, t.Failures, t.NextTry = time.Time{}, false, 0, time.Time{}
	case state.Paused:
		t.Failures, t.NextTry = 0, time.Time{}
	default:
		if t.Failures == 0 || t.FailingSince.IsZero() {
			t.FailingSince = svc.Now()
		}
		t.Failures++
		every := time.Duration(t.EverySeconds) * time.Second
		t.NextTry = svc.Now().Add(plan.Backoff(int(t.Failures), every, svc.retryJitter(t)))
	}
}

// retryJitter returns a number in [0,1) that differs between appliances, tasks and attempts. The minute
// tells apart the attempts at a busy target, which nothing counts.
func (svc *Service) retryJitter(t *state.Task) float64 {
	return jitter.New(svc.Me, t.Name, t.NextRun, t.Failures, svc.Now().Minute()).Fraction()
}
