package source

import (
	"context"
	"math"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/fail"
	"btrmesh/mesh/internal/binding"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// locate finds the task's share and binds the task to it. An unrelated share of
// the same name would become the newest snapshot of the replica, so the operator
// has to confirm it by requesting a full run.
func (s *sending) locate(ctx context.Context) error {
	if lifecycle.KindOf(s.task) != lifecycle.Replicate {
		return s.locateReplica(ctx)
	}
	found, err := binding.Resolve(ctx, s.pool, s.svc.Store, s.task)
	if err != nil {
		return err
	}
	s.share = found.Share
	hasHistory := s.task.LastCommitted != ""
	switch {
	case found.Relation == binding.Unrelated && hasHistory && !s.task.FullRequested:
		return fail.ShareReplaced(s.task.Share, s.task.Name, s.share.Path)
	case s.share.UUID != s.task.ShareUUID:
		event.TaskRebound(s.task.Name, s.task.ShareUUID, s.share.UUID).Publish(s.svc.Log)
	case s.share.Name != s.task.Share:
		event.ShareRenamed(s.task.Name, s.task.Share, s.share.Name).Publish(s.svc.Log)
	default:
		return nil
	}
	return s.svc.Store.Update(func(tx *state.Tx) error { return s.change(tx, found.Apply) })
}

// What an appliance received it can send: a replica to a third appliance, as it is, and a
// share that was made from a replica back to where that came from. In both cases the task
// holds a read-only snapshot of the received one, which all who have it know by the same
// UUID. So what the replica keeps and what the task needs do not depend on each other.

// locateReplica finds the snapshot of the replica that the task sends on: the newest, or the
// one that was asked back.
func (s *sending) locateReplica(ctx context.Context) (err error) {
	wanted := func(got receive.Received) bool { return !s.isRestore() || got.Snapshot == s.task.Returns }
	s.share, s.received, err = s.pool.Received(ctx, s.task.ReceivedFrom.String(), s.task.Received(), wanted)
	if err != nil {
		return &runs.ShareGoneError{Share: s.task.Share, Err: err}
	}
	s.share.Name = s.task.Share
	return nil
}

// shareUUID is that of the share at its source.
func (s *sending) shareUUID() btrfs.UUID {
	if s.received.ID != 0 {
		return s.received.ShareUUID
	}
	return s.share.UUID
}

// takenAt is when the state was there that a snapshot taken now would hold.
func (s *sending) takenAt() time.Time {
	if s.received.ID != 0 {
		return s.received.Taken
	}
	return s.svc.Now()
}

// generation is the transaction of the last change. A replica has changed when its newest
// snapshot is another one than the target's.
func (s *sending) generation(ctx context.Context) (uint64, error) {
	switch {
	case s.received.ID == 0:
		return s.pool.Generation(ctx, s.share)
	case len(s.have.Snapshots) > 0 && s.have.Snapshots[0].UUID == s.received.Snapshot:
		return 0, nil
	}
	return math.MaxUint64, nil
}

// comesHome returns the snapshot that a share which was made from a replica goes home on:
// the newest of that replica that the target has sent and still has. It is needed until
// the target has a snapshot of the share itself.
func (s *sending) comesHome(ctx context.Context) ([]btrfs.UUID, error) {
	arrived := func(snap btrfs.Snapshot) bool {
		return snap.ShareUUID == s.share.UUID && slices.ContainsFunc(s.have.Snapshots, func(h wire.Held) bool { return h.UUID == snap.Origin })
	}
	if s.share.MadeFrom.IsZero() || len(s.have.Own) == 0 || slices.ContainsFunc(s.here, arrived) {
		return nil, nil
	}
	replicas, err := s.pool.Replicas.Replicas(ctx)
	for _, r := range replicas {
		if !slices.ContainsFunc(r.Snapshots, func(got receive.Received) bool { return got.UUID == s.share.MadeFrom }) {
			continue
		}
		for _, got := range slices.Backward(r.Snapshots) {
			if got.Problem == "" && slices.Contains(s.have.Own, got.Snapshot) {
				return []btrfs.UUID{got.Snapshot}, s.holdReceived(ctx, got)
			}
		}
	}
	return nil, err
}

// holdReceived has the task hold what was received, unless it does.
func (s *sending) holdReceived(ctx context.Context, got receive.Received) error {
	if slices.ContainsFunc(s.here, func(snap btrfs.Snapshot) bool { return snap.ShareUUID == got.UUID && snap.HeldBy(s.task.Name) }) {
		return nil
	}
	snap, err := s.pool.Snapshot(ctx, btrfs.Share{Name: got.Share, ID: got.ID, UUID: got.UUID, Received: true}, s.task.Name, got.Taken)
	if err == nil {
		s.here = append(s.here, snap)
	}
	return err
}

func (s *sending) isRestore() bool { return lifecycle.KindOf(s.task) == lifecycle.Restore }
