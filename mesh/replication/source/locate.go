package source

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// locate finds the task's share and binds the task to it. An unrelated share of
// the same name would become the newest snapshot of the replica, so the operator
// has to confirm it by requesting a full run.
func (s *sending) locate(ctx context.Context) error {
	if !lifecycle.KindOf(s.task).OfShare() {
		return s.locateReplica(ctx)
	}
	found, err := s.svc.Catalog.In(s.pool).Find(ctx, s.task)
	if err != nil {
		return err
	}
	s.share = found.Subvolume
	restoration, _, err := s.svc.Catalog.In(s.pool).Restoration(s.share)
	if err != nil {
		return err
	}
	s.share.MadeFrom = cmp.Or(s.share.MadeFrom, restoration.ClonedFrom)
	if err := s.svc.checkNotReverting(s.pool, s.share); err != nil {
		return err
	}
	switch {
	case found.IsFollowedBy(s.task):
	case found.Relation == shares.Undecided && s.task.FullRequested && !s.task.FullByRestore:
		found.Relation = shares.Untraceable
	case found.Relation == shares.Undecided:
		return fail.ShareUndecided(s.task.Share, s.task.Name)
	case !acceptsUnrelatedShare(s.task):
		return fail.ShareReplaced(s.task.Share, s.task.Name, s.share.Path)
	}
	s.task, err = s.svc.Bind(s.task, found)
	return err
}

// acceptsUnrelatedShare reports whether the operator has requested a full run of t, or t has no replica to protect.
func acceptsUnrelatedShare(t state.Task) bool {
	if t.FullRequested {
		return !t.FullByRestore
	}
	return t.LastCommitted == "" || t.LocalOnly
}

// Bind stores that the share of t has the subvolume that was found, and returns the updated task.
func (svc *Service) Bind(t state.Task, found shares.Found) (state.Task, error) {
	if found.IsBoundTo(t) {
		return t, nil
	}
	hasMoved := found.Subvolume.UUID != t.ShareUUID
	if hasMoved {
		event.TaskRebound(t.Name, t.ShareUUID, found.Subvolume.UUID).Publish(svc.Log)
	} else {
		event.ShareRenamed(t.Name, t.Share, found.Subvolume.Name).Publish(svc.Log)
	}
	err := svc.Store.Update(func(tx *state.Tx) error {
		bound, err := shares.Bind(tx, t.Name, found)
		if err != nil {
			return err
		}
		if hasMoved && bound.Failures > 0 { // the share may have been missing
			bound.NextTry = svc.Now()
		}
		if found.Relation == shares.Rebuilt && !bound.FullRequested { // it has no snapshot in common with the replica
			bound.FullRequested = true
			bound.FullByRestore = true
		}
		t = bound
		return tx.PutTask(bound)
	})
	return t, err
}

// A task can send a received snapshot: a relay sends it to a third appliance, and a failback
// uses it as a parent. The task then holds its own read-only snapshot of the received one,
// with the same origin UUID. The retention of the replica therefore cannot affect the task.

// locateReplica finds the snapshot of a replica that the task sends: the newest for a relay,
// or the requested one for a restore.
func (s *sending) locateReplica(ctx context.Context) error {
	replica, _, err := s.pool.Find(ctx, s.task.ReceivedFrom.String(), s.task.Received())
	if err != nil {
		return &runs.ShareGoneError{Share: s.task.Share, Err: err}
	}
	entries, err := s.svc.Catalog.In(s.pool).ReplicaEntries(replica)
	if err != nil {
		return err
	}
	entries = seq.Filter(entries, func(e catalog.Entry) bool { return e.IsUnmodified() && (!s.isRestore() || e.Origin == s.task.Returns) })
	if len(entries) == 0 && s.isRestore() {
		if entries, err = s.requestedBin(ctx); err != nil {
			return err
		}
	}
	if len(entries) == 0 {
		gone := fmt.Errorf("pool %s has no replica of %s: %w", s.pool.Name, s.task.Received(), fs.ErrNotExist)
		return &runs.ShareGoneError{Share: s.task.Share, Err: gone}
	}
	newest := entries[len(entries)-1]
	if !newest.IsIntact() && !s.isRestore() { // its next holder would take it for an intact copy
		return problem.Errorf(problem.CodeReplicaDamaged, "%s is damaged, so it is not relayed.", s.task.Share).
			Hint(hint.ReplicaRepair.For(s.task.Share))
	}
	s.received = newest
	s.relayed = entries
	s.share = btrfs.Share{
		Name: s.task.Share, Path: replica.Path, ID: newest.Received.ID, UUID: newest.Local, ReadOnly: true, Received: true, Referenced: -1,
	}
	return nil
}

// isForwarding reports whether the run sends a received snapshot, as a relay or a restore does.
func (s *sending) isForwarding() bool { return !s.received.Local.IsZero() }

// shareUUID returns the UUID that the share has on its original source.
func (s *sending) shareUUID() btrfs.UUID {
	if s.isForwarding() {
		return s.received.Share
	}
	return s.share.UUID
}

// generation returns the transaction of the share's last change. For a replica it returns 0 if
// the target has the same snapshot, and the maximum otherwise.
func (s *sending) generation(ctx context.Context) (uint64, error) {
	switch {
	case !s.isForwarding():
		return s.pool.Generation(ctx, s.share)
	case len(s.have.Snapshots) > 0 && s.have.Snapshots[0].UUID == s.received.Origin:
		return 0, nil
	}
	return math.MaxUint64, nil
}

// ancestors returns the unmodified snapshots of the replica that the share was made from, newest first. For
// an incremental restore, those are the other snapshots of its replica.
func (s *sending) ancestors(ctx context.Context) ([]catalog.Entry, error) {
	member := s.share.MadeFrom
	if s.task.ReturnsIncrement {
		member = s.received.Local
	}
	if member.IsZero() {
		return nil, nil
	}
	replicas, unreadable := s.pool.Replicas.Replicas(ctx)
	for _, r := range replicas {
		if !slices.ContainsFunc(r.Snapshots, func(got receive.Received) bool { return got.UUID == member }) {
			continue
		}
		entries, err := s.svc.Catalog.In(s.pool).ReplicaEntries(r)
		if err != nil {
			return nil, err
		}
		slices.Reverse(entries)
		return seq.Filter(entries, func(e catalog.Entry) bool { return e.IsUnmodified() && e.Local != s.received.Local }), nil
	}
	return nil, unreadable
}

// failbackParent returns the parent for sending a promoted share: the newest of its ancestors that the
// target has. It returns nil once the target has a snapshot of the share itself.
func (s *sending) failbackParent(ctx context.Context) ([]btrfs.UUID, error) {
	arrived := func(snap btrfs.Snapshot) bool {
		return snap.ShareUUID == s.share.UUID &&
			slices.ContainsFunc(s.have.Snapshots, func(h wire.Held) bool { return h.UUID == snap.Origin })
	}
	if len(s.have.Own) == 0 || slices.ContainsFunc(s.here, arrived) {
		return nil, nil
	}
	ancestors, err := s.ancestors(ctx)
	if err != nil {
		return nil, err
	}
	for _, e := range ancestors {
		if slices.Contains(s.have.Own, e.Origin) {
			return []btrfs.UUID{e.Origin}, s.holdReceived(ctx, e)
		}
	}
	return nil, nil
}

// holdReceived makes the task hold a copy of a received snapshot, unless it already has one.
func (s *sending) holdReceived(ctx context.Context, e catalog.Entry) error {
	got := e.Received
	if slices.ContainsFunc(s.here, func(snap btrfs.Snapshot) bool { return snap.ShareUUID == got.UUID && snap.HeldBy(s.task.Name) }) {
		return nil
	}
	if s.dry { // got stands in for the snapshot
		s.here = append(s.here, btrfs.Snapshot{
			Name: got.Dir, ID: got.ID, UUID: got.UUID, Origin: got.Snapshot, ShareUUID: got.UUID, ReadOnly: true,
		})
		return nil
	}
	snap, err := s.svc.Catalog.In(s.pool).HoldCopy(ctx, e, s.task.Name)
	if err == nil {
		s.here = append(s.here, snap)
	}
	return err
}

func (s *sending) isRestore() bool { return lifecycle.KindOf(s.task) == lifecycle.Restore }
