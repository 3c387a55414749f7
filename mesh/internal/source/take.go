package source

import (
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/hook"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/protocol"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// take takes a snapshot for the run.
func (s *sending) take(ctx context.Context) (snap btrfs.Snapshot, err error) {
	err = s.svc.betweenHooks(ctx, s.task, s.share, func() error {
		s.asOf = s.svc.Now()
		if s.isForwarding() {
			snap, err = s.svc.Catalog.In(s.pool).HoldCopy(ctx, s.received, s.task.Name)
		} else {
			snap, err = s.svc.takeAlone(ctx, s.pool, s.task, s.share)
		}
		return err
	})
	return snap, err
}

// takeAlone takes and records a snapshot of one subvolume.
func (svc *Service) takeAlone(ctx context.Context, pool *pools.Pool, t state.Task, share btrfs.Share) (btrfs.Snapshot, error) {
	done, err := svc.setTurns.Take(ctx, pool.UUID)
	if err != nil {
		return btrfs.Snapshot{}, err
	}
	defer done()
	if err := svc.checkNotReverting(pool, share); err != nil {
		return btrfs.Snapshot{}, err
	}
	snap, err := pool.Snapshot(ctx, share, t.Name, svc.Now())
	if err != nil {
		return btrfs.Snapshot{}, err
	}
	svc.record(context.WithoutCancel(ctx), pool, t, share, snap, nil)
	return snap, nil
}

// snapshotSince returns a snapshot of share and its nested subvolumes that t holds, and that has everything
// written before since.
func (svc *Service) snapshotSince(
	ctx context.Context, pool *pools.Pool, t state.Task, share btrfs.Share, since time.Time,
) (btrfs.Snapshot, error) {
	inSet, err := svc.isInSet(t, share)
	if err != nil {
		return btrfs.Snapshot{}, err
	}
	if !inSet {
		return svc.currentSnapshot(ctx, pool, t, share)
	}
	snap, _, err := svc.snapshotSet(ctx, pool, t, func(newest btrfs.Snapshot) bool {
		isRecent := newest.Time.After(since) && !newest.Time.After(svc.Now())
		return isRecent || svc.isSetUnchanged(ctx, pool, t, newest.Name)
	})
	return snap, err
}

// betweenHooks calls take between the operator's snapshot hooks. The after-snapshot hooks run even on
// failure, to undo the work of the earlier ones. Calls for one share take turns.
func (svc *Service) betweenHooks(ctx context.Context, t state.Task, share btrfs.Share, take func() error) error {
	done, err := svc.hookTurns.Take(ctx, share.UUID)
	if err != nil {
		return err
	}
	defer done()
	facts := map[string]string{"share": t.Share, "pool": t.PoolName, "path": share.Path, "task": t.Name}
	defer func() {
		if err := svc.Hooks.Run(context.WithoutCancel(ctx), hook.AfterSnapshot, facts); err != nil {
			event.HookFailed(t.Name, err).Publish(svc.Log)
		}
	}()
	if err := svc.Hooks.Run(ctx, hook.BeforeSnapshot, facts); err != nil {
		return err
	}
	return take()
}

// currentSnapshot returns a snapshot that equals share and makes t hold it. It takes one unless the newest
// is still current.
func (svc *Service) currentSnapshot(
	ctx context.Context, pool *pools.Pool, t state.Task, share btrfs.Share,
) (snap btrfs.Snapshot, err error) {
	changed, err := pool.Generation(ctx, share)
	if err != nil {
		return snap, err
	}
	all, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return snap, err
	}
	current := seq.Filter(all, func(s btrfs.Snapshot) bool { return s.ShareUUID == share.UUID && changed <= s.OTransID })
	for _, candidate := range slices.Concat(catalog.HeldBy(current, t.Name), current) {
		unmodified, err := pool.IsAsTaken(ctx, candidate)
		if err != nil || !unmodified {
			continue // another task may just have deleted it
		}
		if candidate.HeldBy(t.Name) || pool.HoldSnapshot(ctx, candidate, t.Name) == nil {
			return candidate, nil
		}
	}
	err = svc.betweenHooks(ctx, t, share, func() error {
		snap, err = svc.takeAlone(ctx, pool, t, share)
		return err
	})
	return snap, err
}

// snapshotOnly is the run of a task without a target.
func (s *sending) snapshotOnly(ctx context.Context) (err error) {
	s.group.ready(s)
	s.asOf = s.svc.Now()
	if s.snap, err = s.svc.snapshotSince(ctx, s.pool, s.task, s.share, s.svc.Now()); err != nil {
		return err
	}
	kind := protocol.KindOf(s.task.Base)
	if s.task.Base == s.snap.Origin {
		kind = state.Unchanged
	}
	if kind == state.Unchanged && s.run.Quiet.Load() {
		s.svc.Fresh.Note(runs.FreshKey{Task: s.task.Name}, s.asOf)
		return nil
	}
	if s.here, err = s.pool.Snapshots.Snapshots(ctx); err != nil {
		return err
	}
	s.prune(ctx, plan.Decision{})
	return s.become(state.Done, func(tx *state.Tx, rec *state.Run) error {
		rec.Kind, rec.Snapshot, rec.SnapshotUUID = kind, s.snap.Name, s.snap.Origin
		return errors.Join(s.markFresh(tx, s.snap.Origin, s.snap.Name, s.asOf),
			s.change(tx, func(t *state.Task) { t.FullRequested = false }))
	})
}
