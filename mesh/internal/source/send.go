package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/internal/model"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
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
	received   catalog.Entry    // the snapshot that a relay or restore sends; otherwise zero
	here       []btrfs.Snapshot // all source snapshots in the pool
	offered    []btrfs.UUID     // candidate parents named in the offer
	foreign    []btrfs.Snapshot // possible parents outside .btrmesh; see negotiate
	unmodified []btrfs.Snapshot // local snapshots that are not known to be modified
	reverted   btrfs.Snapshot   // see revertedTo
	relatives  relatives
	out        *stream.Outbound
	leave      func() // frees the connection of out
	have       wire.Have
	hasParent  bool             // an incremental run is possible
	frozen     bool             // the share is read-only for a handover
	changed    uint64           // the transaction of the share's last known change
	asOf       time.Time        // the run includes every write before this time; zero until the share is read
	snap       btrfs.Snapshot   // the snapshot being sent; zero until it is chosen
	sent       model.Provenance // of snap; zero until it is announced

	dry               bool // a preview, which writes nothing
	ignoreCheckpoints bool // the target's checkpoint did not match the send stream
}

// newSending prepares a run of a task, or returns nil when one is in progress. cancel
// ends the context that it will be executed in.
func (svc *Service) newSending(name string, g *group, cancel context.CancelCauseFunc) (*sending, error) {
	s := &sending{svc: svc, group: g}
	rec := state.Run{Record: task.Record{Task: name, Started: time.Now().UTC()}, Side: state.Send, State: state.Planned}
	s.run = runs.New(svc.Store, svc.Log, rec, cancel)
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
	err := s.converse(ctx)
	if errors.Is(err, sendstream.ErrDiverged) && ctx.Err() == nil {
		err = s.restart(ctx)
	}
	return s.finish(ctx, err)
}

// restart repeats the run without the target's checkpoint, which belongs to a different send
// stream. An upgrade or a deduplication can cause that. The target deletes the checkpoint when
// the new stream begins.
func (s *sending) restart(ctx context.Context) error {
	event.RunRestarted(s.task.Name, s.run.Stored().Number, s.snap.Name).Publish(s.svc.Log)
	s.ignoreCheckpoints = true
	s.run.Progress(nil)
	s.run.Quiet.Store(false) // the first attempt may have left a record to close
	return s.converse(ctx)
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
	if s.task.LocalOnly {
		return s.snapshotOnly(ctx)
	}
	s.noticeLocalDisk()
	if err := s.findRelatives(ctx); err != nil {
		return err
	}
	if err := s.freeze(ctx); err != nil {
		return err
	}
	d, err := s.negotiate(ctx)
	if err != nil {
		return err
	}
	defer func() { s.hangUp(ctx, err) }()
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
	if s.reverted, err = s.revertedTo(ctx); err != nil { // it is released once the rollback has been sent
		return err
	}
	if err := s.snapshot(ctx, d); err != nil {
		return err
	}
	if d, err = s.buildOnRelative(ctx, d); err != nil {
		return err
	}
	if d, err = s.avoidDivergedParent(ctx, d); err != nil {
		return err
	}
	return s.send(ctx, d)
}

// ask sends the offer. The target answers with its snapshots and with the outcomes of earlier
// runs that the source did not see finish.
func (s *sending) ask(ctx context.Context) error {
	open, err := s.svc.Runs.Interrupted(s.svc.Store, state.Send, s.task.Name)
	if err != nil {
		return err
	}
	offer := wire.Offer{
		Task: s.task.Name, Run: s.run.Stored().Number, Every: uint32(s.task.EverySeconds), Keep: s.task.KeepTarget,
		Share: s.task.Replica(), ShareUUID: s.shareUUID(), Pool: s.task.TargetPool, Full: s.task.FullRequested,
		VerifySeconds: uint32(s.task.VerifyEverySeconds), Lineage: cmp.Or(s.received.Received.Lineage, s.task.Lineage),
	}
	if keep, err := plan.ParseKeep(offer.Keep); err == nil && keep.Yearly > 0 {
		offer.Keep, offer.FullKeep = keep.WithoutYearly().String(), offer.Keep
	}
	if !s.task.Set.IsZero() {
		offer.Set, offer.SetPath = s.task.Set, s.task.Share
	}
	if s.task.Share != offer.Share {
		offer.Called = s.task.Share
	}
	for _, rec := range open[:min(len(open), wire.MaxOpen)] {
		offer.Open = append(offer.Open, rec.Number)
	}
	offer.Known = s.offered
	offer.Relatives = s.relatives.origins()
	offer.Ends = wire.Promotion{Share: s.task.TookOverShare, Snapshot: s.task.TookOverSnapshot}
	// The conversation outlives ctx, so that the target can be told about a cancellation.
	s.out, s.have, s.leave, err = s.svc.Offer(context.WithoutCancel(ctx), s.task.Target, offer)
	if err != nil {
		return err
	}
	if s.ignoreCheckpoints {
		s.have.Partial = nil
	}
	if err := s.settle(open); err != nil {
		s.hangUp(ctx, err)
		return err
	}
	return nil
}

// hangUp ends the conversation. It sends err to the target, so that both histories record the
// same result.
func (s *sending) hangUp(ctx context.Context, err error) {
	if err != nil {
		s.out.Abort(runs.AbortOf(ctx, err))
	}
	s.out.Close()
	s.leave()
}

// decide compares the snapshots on both sides and returns the action to take.
func (s *sending) decide(ctx context.Context) (plan.Decision, error) {
	var err error
	if s.changed, err = s.generation(ctx); err != nil {
		return plan.Decision{}, err
	}
	if s.here, err = s.relevantSnapshots(ctx); err != nil {
		return plan.Decision{}, fmt.Errorf("snapshots of %s: %w", s.share.Name, err)
	}
	now := plan.Situation{Generation: s.changed, There: held(s.have), Stalled: int(s.task.Stalled), Full: s.task.FullRequested}
	outdated, err := s.isRecordOutdated(ctx)
	if err != nil {
		return plan.Decision{}, err
	}
	if outdated {
		now.Generation = math.MaxUint64
	}
	if now.Own, err = s.failbackParent(ctx); err != nil {
		return plan.Decision{}, err
	}
	for _, origin := range s.offered {
		if slices.Contains(s.have.Own, origin) {
			now.Own = append(now.Own, origin)
		}
	}
	if s.reverted, err = s.revertedTo(ctx); err != nil {
		return plan.Decision{}, err
	}
	if slices.Contains(s.have.Own, s.reverted.Origin) { // the parent, if the replica was deleted meanwhile
		now.Own = append(now.Own, s.reverted.Origin)
	}
	s.unmodified = nil
	inReplica := origins(s.have)
	for _, snap := range s.here {
		if s.share.MadeFrom == snap.UUID || s.share.MadeFrom == snap.ShareUUID && snap.Origin != snap.UUID {
			now.MadeFrom = snap.Origin
		}
		onTarget := inReplica[snap.Origin] || slices.Contains(now.Own, snap.Origin)
		begun := slices.ContainsFunc(s.have.Partial, func(p wire.Partial) bool { return p.Snapshot == snap.Origin })
		waiting := catalog.InBacklog(snap, s.task.Name) && !s.task.SkipBacklog
		if !onTarget && !begun && !waiting {
			continue
		}
		one := planned(snap)
		one.Former = snap.ShareUUID != s.share.UUID
		one.Waiting = waiting && !onTarget
		if onTarget || waiting {
			same, err := s.pool.IsAsTaken(ctx, snap)
			if err != nil {
				return plan.Decision{}, err
			}
			one.Modified = !same
		}
		if !one.Modified {
			s.unmodified = append(s.unmodified, snap)
		}
		now.Here = append(now.Here, one)
	}
	s.useForeign(&now, inReplica)
	for _, p := range s.have.Partial {
		if !s.isRestore() || p.Snapshot == s.task.Returns { // not that of an abandoned restore
			now.Partial = append(now.Partial, s.plannedPartial(p))
		}
	}
	if s.task.SkipBacklog {
		now.Partial = nil
	}
	s.hasParent = now.HasParent()
	return plan.Next(now), nil
}

// relevantSnapshots lists the source snapshots that the run may use. If neither the target nor the task has any,
// those of a plain share suffice, without their holders.
func (s *sending) relevantSnapshots(ctx context.Context) ([]btrfs.Snapshot, error) {
	isFirst := len(s.have.Snapshots) == 0 && len(s.have.Partial) == 0
	isPlain := s.share.MadeFrom.IsZero() && len(s.share.Nested) == 0 && !s.isForwarding()
	if !isFirst || !isPlain {
		return s.pool.Snapshots.Snapshots(ctx)
	}
	ofShare, err := s.pool.SnapshotsOf(ctx, s.share.UUID)
	if err != nil {
		return nil, err
	}
	list, err := s.pool.SnapshotsHeldBy(ctx, s.task.Name, catalog.BacklogHolder(s.task.Name))
	if err != nil {
		return nil, err
	}
	if len(list) > 0 {
		return s.pool.Snapshots.Snapshots(ctx)
	}
	return ofShare, nil
}

// planned converts a source snapshot for package plan.
func planned(snap btrfs.Snapshot) plan.Snapshot {
	return plan.Snapshot{
		UUID: snap.Origin, CTransID: snap.CTransID, OTransID: snap.OTransID, Taken: snap.Time, Name: snap.Name, ReadOnly: snap.ReadOnly,
	}
}

func held(have wire.Have) []plan.Snapshot {
	list := make([]plan.Snapshot, 0, len(have.Snapshots))
	for _, h := range have.Snapshots {
		list = append(list, plan.Snapshot{UUID: h.UUID, CTransID: h.CTransID, Taken: h.Taken, Received: h.Received, ReadOnly: true})
	}
	return list
}

// confirm tells the target that its newest snapshot still equals the share.
func (s *sending) confirm(ctx context.Context, d plan.Decision) error {
	if err := s.out.Begin(ctx, wire.Begin{Snapshot: d.Snapshot, Unchanged: true}); err != nil {
		return err
	}
	if _, err := s.out.End(ctx); err != nil {
		return err
	}
	if s.run.Quiet.Load() && s.task.Base == d.Snapshot {
		s.svc.Fresh.Note(runs.FreshKey{Task: s.task.Name}, s.asOf)
		return nil
	}
	err := s.become(state.Done, func(tx *state.Tx, rec *state.Run) error {
		rec.Kind = state.Unchanged
		count(s.out.Stats(), rec)
		return errors.Join(s.markFresh(tx, d.Snapshot, s.known(d.Snapshot).Name, s.asOf),
			s.change(tx, func(t *state.Task) { s.handOver(t, true) }))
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
func (s *sending) snapshot(ctx context.Context, d plan.Decision) error {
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
		if s.snap.ID != 0 && !s.sendsCurrentBacklog() { // an existing snapshot lacks later changes
			s.asOf = s.snap.Time
		}
		return nil
	}
	inSet, err := s.svc.isInSet(s.task, s.share)
	if err != nil {
		return err
	}
	if inSet && !s.task.SkipBacklog && !s.task.FullRequested {
		s.snap, err = s.takeWithSet(ctx)
	} else {
		s.snap, err = s.group.snapshot(ctx, s)
	}
	return err
}

// known returns the local snapshot that the target knows by origin, or the zero
// snapshot. A restore can leave several copies of one snapshot. The copy that
// shares its extents with the share is the best parent, then one that the task holds.
func (s *sending) known(origin btrfs.UUID) (found btrfs.Snapshot) {
	for _, snap := range s.unmodified {
		if snap.Origin != origin {
			continue
		}
		sharesExtents := snap.ShareUUID == s.share.UUID || snap.ShareUUID == s.share.MadeFrom
		if sharesExtents && snap.HeldBy(s.task.Name) {
			return snap
		}
		if !found.HeldBy(s.task.Name) {
			found = snap
		}
	}
	return found
}
