package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/say"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// RestoreTask starts to create a writable share from a snapshot of a task. Without an intact
// local snapshot, it fetches one from the target.
func (svc *Service) RestoreTask(ctx context.Context, t state.Task, req control.RestoreTask) (*operation.Operation, error) {
	if req.As == "" {
		return nil, control.Usage("give the name of the restored share with --as.")
	}
	j := operation.Job{
		Kind: "restore", Subject: restoreSubject(t),
		Description: fmt.Sprintf("the restore of %s as %q", cmp.Or(req.Snapshot, "the newest snapshot"), req.As),
		CancelHint:  shell.Command("sudo btrmesh task cancel %s", t.Name),
	}
	return svc.Operations.Start(ctx, j, func(ctx context.Context, o *operation.Operation) (*control.Verification, error) {
		return nil, svc.restoreTaskSet(ctx, t, req, o)
	})
}

// RunningRestore returns the running restore of a task, or nil.
func (svc *Service) RunningRestore(t state.Task) *operation.Operation {
	if o := svc.Operations.Latest(restoreSubject(t)); o.Running() {
		return o
	}
	return nil
}

func restoreSubject(t state.Task) string { return "task " + t.Name }

func (svc *Service) restoreTask(ctx context.Context, t state.Task, req control.RestoreTask, o *operation.Operation) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pool, leave, err := svc.Pools.Use(ctx, svc.Pools.Of(t.Pool, t.PoolName), cancel)
	if err != nil {
		return err
	}
	defer leave()
	if err := makeShare(ctx, pool, req.As, func() error { return nil }); err != nil { // check the name before the transfer
		return err
	}
	wanted := cmp.Or(req.Snapshot, t.LastCommitted)
	own, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return err
	}
	own = slices.DeleteFunc(own, func(s btrfs.Snapshot) bool { return !s.HeldBy(t.Name) })
	needsBase := len(own) == 0
	for _, snap := range own {
		if snap.Name != wanted {
			continue
		}
		release, err := svc.Catalog.HoldForReading(ctx, pool, snap)
		if err != nil {
			return err
		}
		defer release()
		intact, err := isIntact(ctx, pool, snap, o)
		if err != nil {
			return fmt.Errorf("check local snapshot %s: %w", snap.Name, err)
		}
		if intact {
			return svc.restoreFrom(ctx, pool, t, receive.Received{ID: snap.ID, UUID: snap.UUID, Dir: snap.Name}, req.As)
		}
		event.SnapshotDamaged(t.Name, snap.Name).Publish(svc.Log)
		needsBase = true
	}
	if t.LocalOnly {
		return control.Errorf(control.CodeRunFailed, "%s has no intact snapshot %s, and no target to fetch it from.", t.Name, wanted).
			Hint(shell.Command("btrmesh snapshot list %s", t.Name))
	}
	return svc.fetchBack(ctx, pool, t, req, needsBase, o)
}

// isIntact reads a local snapshot and reports whether it is unmodified and readable.
// It shares its extents with the share, so damage to one usually affects both.
func isIntact(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, o *operation.Operation) (bool, error) {
	unmodified, err := pool.IsAsTaken(ctx, snap)
	if err != nil || !unmodified || !snap.ReadOnly {
		return false, err
	}
	root, err := pool.OpenUUID(snap.UUID)
	if err != nil {
		return false, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	tree := digest.New(root, 0)
	o.CountWith(tree.Read)
	for dir, err := range tree.Directories(ctx, ".") {
		if err != nil || dir.Damaged {
			return false, err
		}
	}
	return true, nil
}

// restoreFrom creates a share from snap. It first records snap with the tasks of
// the original share, so that they recognise the new share if it replaces the original.
func (svc *Service) restoreFrom(ctx context.Context, pool *pools.Pool, t state.Task, snap receive.Received, as string) error {
	err := svc.Store.Update(func(tx *state.Tx) error {
		tasks, err := tx.Tasks()
		for _, other := range tasks {
			if other.Pool == t.Pool && other.ShareUUID == t.ShareUUID {
				other.Restored = snap.UUID
				err = errors.Join(err, tx.PutTask(other))
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return makeShare(ctx, pool, as, func() error { return pool.Restore(ctx, snap, as) })
}

// fetchBack creates a share from a snapshot on the target.
// If keepAsBase is set, it keeps the snapshot as the parent of the next run.
func (svc *Service) fetchBack(ctx context.Context, pool *pools.Pool, t state.Task, req control.RestoreTask, keepAsBase bool,
	o *operation.Operation,
) error {
	return svc.fetch(ctx, pool, t, wire.Return{Snapshot: req.Snapshot}, o, func(got receive.Received) error {
		o.Warn(say.Prefixed(t.Share+": ", btrfs.InodeFlags(t.InodeFlags).Warning()))
		if keepAsBase { // before the share exists, or a run could start without a parent
			if err := svc.holdBase(ctx, pool, t, got); err != nil {
				return err
			}
		}
		return svc.restoreFrom(ctx, pool, t, got, req.As)
	})
}

// holdBase makes every enabled task of the share hold the fetched snapshot, because their
// targets may have it too.
func (svc *Service) holdBase(ctx context.Context, pool *pools.Pool, t state.Task, got receive.Received) error {
	snap, err := pool.Snapshot(ctx, btrfs.Share{Name: got.Share, ID: got.ID, UUID: got.UUID, Received: true}, t.Name, got.Taken)
	if err != nil {
		return err
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	for _, other := range tasks {
		if other.Enabled && other.Pool == t.Pool && other.ShareUUID == t.ShareUUID {
			err = errors.Join(err, pool.HoldSnapshot(ctx, snap, other.Name))
		}
	}
	return err
}
