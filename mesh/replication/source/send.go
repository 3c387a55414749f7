package source

import (
	"context"
	"errors"
	"fmt"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// sending is the source's side of one run. It asks the target what it holds, lets
// plan.Next decide, and does that:
//
//	execute → converse → ask → decide → confirm              nothing is new
//	                                  → snapshot → send      all else
//	        → finish
type sending struct {
	svc   *Service
	group *group
	run   *runs.Run
	task  state.Task

	pool       *pools.Pool
	share      btrfs.Share
	received   catalog.Entry   // the snapshot that a relay or restore sends; otherwise zero
	relayed    []catalog.Entry // the snapshots of the replica that has received
	pins       catalog.TravellingPins
	here       []btrfs.Snapshot // all source snapshots in the pool
	offered    []btrfs.UUID     // candidate parents named in the offer
	foreign    []btrfs.Snapshot // possible parents outside .btrmesh; see negotiate
	unmodified []btrfs.Snapshot // local snapshots that are not known to be modified
	skipsOnly  []btrfs.UUID     // the origins that SkipBacklog applies to; nil means all
	relatives  relatives
	cloneFrom  btrfs.Snapshot // besides the parent, the stream may refer to its data; zero if there is none
	to         destination
	out        *stream.Outbound // of a toPool
	leave      Leave            // frees the connection of out
	have       wire.Have
	hasParent  bool             // an incremental run is possible
	frozen     bool             // the share is read-only for a handover
	changed    uint64           // the transaction of the share's last known change
	asOf       time.Time        // the run includes every write before this time; zero until the share is read
	snap       btrfs.Snapshot   // the snapshot being sent; zero until it is chosen
	sent       model.Provenance // of snap; zero until it is announced
	unthinned  model.Unthinned  // why it did not, although the task thins
	remedy     remedy           // for a place that has refused the run as too large

	wanted plan.Round
	round  *round // in which the before-check hooks have prepared the share; nil without such hooks

	notBefore time.Time // earlier snapshots have a file that the run has found unreadable

	dry               bool // a preview, which writes nothing
	ignoreCheckpoints bool // the target's checkpoint did not match the send stream
}

// newSending prepares a run of a task, or returns nil when one is in progress. cancel
// ends the context that it will be executed in.
func (svc *Service) newSending(name string, g *group, cancel context.CancelCauseFunc) (*sending, error) {
	s := &sending{svc: svc, group: g}
	rec := state.Run{Task: name, Started: svc.Now(), Side: state.Send, State: state.Planned}
	s.run = runs.New(svc.Store, svc.Log, rec, cancel).WithClock(svc.Now)
	if !svc.Runs.Add(s.run) {
		return nil, nil
	}
	if err := svc.Store.View(s.load); err != nil {
		svc.Runs.Remove(s.run)
		return nil, fmt.Errorf("start a run of %s: %w", name, err)
	}
	return s, nil
}

// load reads the task.
func (s *sending) load(tx *state.Tx) error {
	rec := s.run.Stored()
	task, err := tx.NamedTask(rec.Task)
	if err != nil {
		return err
	}
	last, _, err := tx.LastRun(task.Name)
	// A recorded run corrects times that lie in the future.
	clockWasAhead := last.Started.After(rec.Started) || task.FreshAt.After(rec.Started)
	endsTask := lifecycle.PhaseOf(task).InHandover() || lifecycle.KindOf(task) == lifecycle.Restore
	requested := !task.RunRequested.IsZero() || task.FullRequested
	s.task = task
	s.run.Quiet.Store(last.State == state.Done && !requested && !endsTask && !clockWasAhead)
	rec.Peer, rec.Number, rec.Share, rec.Pool = task.Target, max(task.NextRun, 1), task.Share, task.TargetPool
	s.run.Set(rec)
	return err
}

// execute performs the run and records its result. It returns an error only if recording
// fails.
func (s *sending) execute(ctx context.Context) error {
	defer s.svc.WakeUp()
	defer s.svc.Ended(ctx, s.run)
	defer s.group.ready(s)
	defer s.leaveRelatives()
	err := s.converseOnAnyPath(ctx)
	if errors.Is(err, sendstream.ErrDiverged) && ctx.Err() == nil {
		err = s.restart(ctx)
	}
	return s.finish(ctx, s.passOverUnreadable(ctx, err))
}

// restart repeats the run without the target's checkpoint, which belongs to a different send
// stream. An upgrade or a deduplication can cause that. The target deletes the checkpoint when
// the new stream begins.
func (s *sending) restart(ctx context.Context) error {
	event.RunRestarted(s.task.Name, s.run.Stored().Number, s.snap.Name).Publish(s.svc.Log)
	s.ignoreCheckpoints = true
	s.run.Progress(nil)
	s.run.Quiet.Store(false) // the first attempt may have left a record to close
	return s.converseOnAnyPath(ctx)
}

// converse exchanges the messages of a run. It returns nil only if the target confirmed that
// it has the snapshot.
func (s *sending) converse(ctx context.Context) (err error) {
	pool, leave, err := s.svc.Pools.Use(ctx, s.svc.Pools.Of(s.task.Pool, s.task.PoolName), s.run.Cancel)
	if err != nil {
		return err
	}
	defer leave()
	s.pool = pool
	defer func() {
		if s.isRestoreFinished(err) {
			s.releaseAll(context.WithoutCancel(ctx))
		}
	}()
	if err := s.locate(ctx); err != nil {
		return err
	}
	if s.round, err = s.svc.joinRound(ctx, pool, s.task, s.share, roundDemand{Round: s.wanted, retries: true}); err != nil {
		return err
	}
	if s.task.LocalOnly {
		return s.snapshotOnly(ctx)
	}
	s.noticeLocalDisk()
	if !model.IsVault(s.task.TargetPool) { // a vault finds the data of related shares by itself
		if err := s.findRelatives(ctx); err != nil {
			return err
		}
	}
	if err := s.freeze(ctx); err != nil {
		return err
	}
	s.readPins(ctx)
	d, err := s.negotiate(ctx)
	if err != nil {
		return err
	}
	defer func() { s.to.hangUp(ctx, err) }()
	s.svc.Log.Debug("run decided", "task", s.task.Name, "action", string(d.Action), "reason", d.Reason)
	if err := s.clearSentBacklog(ctx); err != nil {
		return err
	}
	switch d.Action {
	case plan.Nothing:
		return s.confirm(ctx, d)
	case plan.Refuse:
		return s.refuse(ctx, d)
	default: // there is something to send
	}
	s.prune(ctx, d)
	if err := s.snapshot(ctx, d); err != nil {
		return err
	}
	awaitReview := s.startReview(ctx)
	failure := s.to.send(ctx, d, awaitReview)
	awaitReview()
	if s.remedy, err = s.findRemedy(ctx, failure); err != nil {
		s.svc.Log.Info("full place not measured", "task", s.task.Name, "err", err)
	}
	return failure
}

// confirm tells the target that its newest snapshot still equals the share.
func (s *sending) confirm(ctx context.Context, d plan.Decision) error {
	countTraffic, err := s.to.confirm(ctx, d.Snapshot)
	if err != nil {
		return err
	}
	if s.run.Quiet.Load() && s.task.Base == d.Snapshot {
		s.svc.Fresh.Note(runs.FreshKey{Task: s.task.Name}, s.asOf)
		return nil
	}
	err = s.become(state.Done, func(tx *state.Tx, rec *state.Run) error {
		rec.Kind = state.Unchanged
		countTraffic(rec)
		return errors.Join(s.markFresh(tx, d.Snapshot, s.known(d.Snapshot).Name, s.asOf),
			s.handOver(tx, true))
	})
	if err != nil {
		return err
	}
	s.continueBacklog(ctx, s.known(d.Snapshot))
	return nil
}

// refuse returns the error for a replica without a common snapshot, with the size of a full
// run.
func (s *sending) refuse(ctx context.Context, d plan.Decision) error {
	estimate, err := s.pool.Estimate(ctx, s.share, btrfs.UUID{})
	return errors.Join(&runs.NoCommonError{Reason: d.Reason, Estimate: estimate}, err)
}

// snapshot finds or takes the snapshot to send, and makes the task hold it and its parent.
func (s *sending) snapshot(ctx context.Context, d plan.Decision) (err error) {
	for _, snap := range []btrfs.Snapshot{s.known(d.Parent), s.known(d.Snapshot)} {
		if snap.ID == 0 || snap.Foreign || snap.HeldBy(s.task.Name) {
			continue
		}
		if err := s.pool.HoldSnapshot(ctx, snap, s.task.Name); err != nil { // another task holds it, as after a lost database
			return err
		}
	}
	s.snap = s.known(d.Snapshot)
	if !d.Snapshot.IsZero() {
		if s.snap.ID != 0 && !s.sendsCurrent() { // an existing snapshot lacks later changes
			s.asOf = s.snap.Time
		}
		return nil
	}
	if s.isForwarding() {
		s.snap, err = s.holdForwarded(ctx)
		if err != nil {
			return err
		}
		return s.startFollowers()
	}
	s.snap, s.asOf, err = s.svc.snapshotTree(ctx, s.pool, s.task, s.share, func(snap btrfs.Snapshot) reuse {
		return runDemand{
			task: s.task, onTarget: s.have.Snapshots, isDamaged: s.isReplicaDamaged(), parent: s.known(d.Parent), seen: s.here,
			started: s.run.Stored().Started, notBefore: s.notBefore, now: s.svc.Now(),
		}.judge(snap)
	})
	return err
}
