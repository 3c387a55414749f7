package source

import (
	"context"
	"crypto/sha256"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/catalog"
)

// holdTurn keeps the runs of a task from pruning until done is called. A command needs that between taking a snapshot
// and pinning or enqueuing it, because retention would mistake the snapshot for one that a failed run has left.
func (svc *Service) holdTurn(ctx context.Context, task string) (done func(), err error) {
	key := sha256.Sum256([]byte(task))
	return svc.holdTurns.Take(ctx, btrfs.UUID(key[:]))
}

// prune releases the snapshots that the task no longer needs. It runs only when
// the target has said what it holds. The snapshots that d names are kept.
func (s *sending) prune(ctx context.Context, d plan.Decision) {
	if !s.review(ctx) {
		return
	}
	done, err := s.svc.holdTurn(ctx, s.task.Name)
	if err != nil {
		return // the run is ending, and the next one prunes
	}
	defer done()
	replica, _ := s.svc.Inventory.CopyAt(s.svc.Inventory.Task(s.task).Route())
	released, err := s.svc.Catalog.In(s.pool).PruneTask(context.WithoutCancel(ctx), catalog.TaskState{
		Task: s.task, Asked: true, OnTarget: s.have.Snapshots, Needed: []btrfs.UUID{d.Snapshot, d.Parent},
		DamagedShares: replica.DamagedShares,
	})
	if err != nil {
		s.svc.Log.Warn("snapshots not pruned", "task", s.task.Name, "err", err)
	}
	for _, e := range released {
		s.noteReleased(e.Source)
	}
}

// discard ends the hold of the task on a snapshot that it could not send.
func (s *sending) discard(ctx context.Context, snap btrfs.Snapshot) {
	if err := s.svc.Catalog.In(s.pool).Discard(context.WithoutCancel(ctx), snap, s.task.Name); err != nil {
		s.svc.Log.Warn("snapshot not released", "task", s.task.Name, "snapshot", snap.Name, "err", err)
		return
	}
	s.noteReleased(snap)
}

func (s *sending) noteReleased(snap btrfs.Snapshot) {
	s.here = slices.DeleteFunc(s.here, func(other btrfs.Snapshot) bool { return other.UUID == snap.UUID })
	event.SnapshotReleased(s.task.Name, snap.Name).Publish(s.svc.Log)
}

// releaseAll releases all snapshots of a finished restore task.
func (s *sending) releaseAll(ctx context.Context) {
	if err := s.svc.Catalog.In(s.pool).DiscardCopies(ctx, s.task.Name); err != nil {
		s.svc.Log.Warn("snapshots not released", "task", s.task.Name, "err", err)
	}
}
