package source

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/retention"
	"btrmesh/mesh/plan"
)

// prune releases the snapshots that the task no longer needs. It runs only when
// the target has said what it holds. The snapshots that d names are kept.
func (s *sending) prune(ctx context.Context, d plan.Decision) {
	protections, err := retention.ReadProtections(ctx, s.svc.Catalog, s.pool)
	if err != nil {
		s.svc.Log.Warn("snapshots not pruned", "task", s.task.Name, "err", err)
		return
	}
	mine := slices.DeleteFunc(retention.HeldBy(s.here, s.task.Name), s.backsDamagedHistory)
	facts := retention.Source{Task: s.task, Local: mine, Remote: held(s.have), Decision: d, Protections: protections}
	for i, reasons := range retention.OnSource(facts, time.Now().UTC()) {
		if len(reasons) == 0 {
			s.drop(ctx, mine[i])
		}
	}
}

// backsDamagedHistory reports whether snap belongs to an earlier share whose
// snapshots on the target are damaged. It may be the last good copy of that share.
func (s *sending) backsDamagedHistory(snap btrfs.Snapshot) bool {
	if snap.ShareUUID == s.task.ShareUUID || snap.ShareUUID == s.task.Lineage {
		return false
	}
	replica, _ := s.svc.Inventory.Current().Copy(s.svc.Inventory.Task(s.task).Route())
	return slices.Contains(replica.DamagedShares, snap.ShareUUID)
}

// drop ends the hold of the task on a snapshot.
func (s *sending) drop(ctx context.Context, snap btrfs.Snapshot) {
	if err := retention.Release(context.WithoutCancel(ctx), s.svc.Catalog, s.pool, health.Retention, snap, s.task.Name); err != nil {
		s.svc.Log.Warn("snapshot not released", "task", s.task.Name, "snapshot", snap.Name, "err", err)
		return
	}
	s.here = slices.DeleteFunc(s.here, func(other btrfs.Snapshot) bool { return other.UUID == snap.UUID })
	event.SnapshotReleased(s.task.Name, snap.Name).Publish(s.svc.Log)
}

// releaseAll releases all snapshots of a finished restore task.
func (s *sending) releaseAll(ctx context.Context) {
	if _, err := s.pool.ReleaseAll(ctx, s.task.Name); err != nil {
		s.svc.Log.Warn("snapshots not released", "task", s.task.Name, "err", err)
	}
}
