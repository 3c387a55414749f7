package source

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// review has the guard examine the new snapshots of a subvolume. It must precede their retention.
func (svc *Service) review(ctx context.Context, pool *pools.Pool, share btrfs.UUID) error {
	return svc.Guard.ReviewSource(ctx, pool, share, func() ([]catalog.Entry, error) {
		done, err := svc.poolTurns.Take(ctx, pool.UUID)
		if err != nil {
			return nil, err
		}
		defer done()
		return svc.Catalog.In(pool).TakenOf(ctx, share)
	})
}

// review is like Service.review for the share of a run. A failure has its own warning, and does not stop the run. It
// suspends retention only if that could delete a snapshot which no target has judged.
func (s *sending) review(ctx context.Context) (mayPrune bool) {
	if s.isForwarding() {
		return true
	}
	err := s.svc.review(ctx, s.pool, s.share.UUID)
	if err == nil {
		return true
	}
	s.svc.Log.Warn("snapshots not checked", "task", s.task.Name, "err", err)
	isUnsent := func(snap btrfs.Snapshot) bool { return catalog.InBacklog(snap, s.task.Name) }
	return !s.task.LocalOnly && !slices.ContainsFunc(s.here, isUnsent)
}

// startReview has the guard examine the snapshot of a run while that is sent. The caller must call await, which may be repeated.
func (s *sending) startReview(ctx context.Context) (await func()) {
	var running sync.WaitGroup
	if !s.isForwarding() {
		pool, share, name := s.pool, s.share.UUID, s.task.Name // the run changes its task meanwhile
		running.Go(func() {
			if err := s.svc.review(ctx, pool, share); err != nil {
				s.svc.Log.Warn("snapshots not checked", "task", name, "err", err)
			}
		})
	}
	return running.Wait
}

// SnapshotUnsent adds the present state of a share to the backlog of a task that cannot send, so that the guard sees it.
// A snapshot of its set that was taken after since suffices.
func (svc *Service) SnapshotUnsent(ctx context.Context, t state.Task, since time.Time) error {
	if lifecycle.KindOf(t) != lifecycle.Replicate || lifecycle.PhaseOf(t) != task.Active {
		return nil
	}
	if err := svc.maintainBacklog(ctx, backlogJob{task: t.Name, snapshot: true, since: since}); err != nil {
		return fmt.Errorf("snapshot %s: %w", t.Share, err)
	}
	return nil
}
