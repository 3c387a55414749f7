package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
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
				t.SkipBacklog = t.SkipBacklog && s.skipsOnly == nil // a failure of this run may still skip the rest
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
	if s.asOf.IsZero() || !s.svc.moment().isRequestedSince(*t, s.asOf) {
		t.RunRequested = time.Time{}
	}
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
			if s.sendsOwnShare() {
				t.Gaps = string(s.sent.Gaps.List())
			}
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
				rec.Code, rec.Args, rec.Advice = why.Code, why.Args, why.Added()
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
	rec.AppliedBytes = rec.StreamBytes
	rec.Code, rec.Args, rec.Advice = "", nil, nil
	return errors.Join(s.markFresh(tx, rec.SnapshotUUID, rec.Snapshot, fresh), s.change(tx, func(t *state.Task) {
		t.FullRequested = t.FullRequested && rec.Kind != state.Full
	}))
}

// finish records the result of a run that did not succeed.
func (s *sending) finish(ctx context.Context, err error) error {
	if err == nil || s.run.Stored().State.Final() {
		return nil
	}
	o := s.observeEnd(ctx, err)
	isOver := s.isRestoreFinished(err)
	if no, ok := errors.AsType[*wire.Refusal](err); ok && no.Code == wire.ReplicaPromoted && no.Args[contact.ArgReverseTask] != "" {
		isOver = true
		event.TaskRetired(s.task.Name).Publish(s.svc.Log)
	}
	advance := func(tx *state.Tx) error {
		return s.change(tx, func(t *state.Task) { *t = o.advance(*t, s.svc.moment()) })
	}
	record := func(tx *state.Tx, rec *state.Run) error {
		if err := advance(tx); err != nil {
			return err
		}
		rec.Code = o.failure.Code
		rec.Args = o.failure.Args
		rec.Advice = o.failure.Added()
		rec.Skipped = s.task.SkipBacklog
		if !isOver {
			return nil
		}
		return s.apply(tx, lifecycle.Superseded)
	}
	switch o.ending() {
	case postponed:
		return s.svc.Store.Update(advance)
	case unanswered:
		s.svc.Log.Warn("answer lost, the next run asks the target", "task", s.task.Name, "run", o.run.Number, "err", err)
		return s.svc.Store.Update(advance)
	case failedInCommit:
		s.svc.Log.Warn("the target failed during the commit; the next run will ask for the result", "task", s.task.Name,
			"run", o.run.Number, "err", err)
		return s.run.Become(state.Committing, record)
	default:
		return s.become(o.verdict, record)
	}
}

// observeEnd gathers the facts about a run that has ended with err. It may ask the target.
func (s *sending) observeEnd(ctx context.Context, err error) outcome {
	verdict, why := runs.Verdict(ctx, err)
	o := outcome{
		err: err, verdict: verdict, failure: s.withRemedy(s.svc.Contact.Explainer(s.task.Target, s.task).Explain(why), why),
		wasNeedlesslyFull: s.task.FullRequested && s.hasParent, sendsBacklog: s.sendsBacklog(), sendsCurrent: s.sendsCurrent(),
	}
	if verdict == state.Failed && s.foundTargetAsleep(ctx, o.failure.Code) { // it resumes when the target is back
		o.isTargetAsleep = true
		o.verdict = state.Paused
	}
	if s.run.Recorded() && runs.Refused(why, wire.ServiceOff) { // it resumes when the service is on again
		o.verdict = state.Paused
	}
	o.run = s.run.Record()
	o.mayBeDeltaFailure = mayBeDeltaFailure(o.run, err) || s.mayBeBaseFailure(ctx, err)
	o.isDiskAway = o.run.State == state.Planned && s.foundDiskAway(ctx, err)
	return o
}

func (svc *Service) moment() moment { return moment{appliance: svc.Me, now: svc.Now()} }
