package tasks

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/state"
)

// HandOver starts to move a share to the target of a task. The next run makes the
// share read-only, sends its last changes and stops the task. The operator then
// promotes the replica.
func (svc *Service) HandOver(ctx context.Context, name string, dry control.Dry) (control.TaskChange, error) {
	report, err := svc.Inventory.Ask(ctx, svc.Me)
	if err != nil {
		return control.TaskChange{}, err
	}
	change, err := svc.modify(name, dry, "hand over the share of", func(tx *state.Tx, t *state.Task) (bool, error) {
		if unchanged, err := svc.command(t, lifecycle.HandOver); unchanged || err != nil {
			return unchanged, err
		}
		all, err := tx.Tasks()
		for _, other := range all {
			if other.ShareUUID == t.ShareUUID && lifecycle.PhaseOf(other).InHandover() {
				return false, svc.notRunnable(other)
			}
		}
		t.RunRequested = time.Now().UTC()
		return false, err
	})
	for _, t := range report.Tasks {
		if t.Name == name && len(t.Omits) > 0 {
			change.Warnings = append(change.Warnings, "the handover omits the nested subvolumes "+btrfs.Some(t.Omits))
		}
	}
	return change, err
}

// TakeBack undoes HandOver. It asks the target first, because two writable copies would diverge.
func (svc *Service) TakeBack(ctx context.Context, t state.Task, dry control.Dry) (control.TaskChange, error) {
	if _, err := svc.command(new(t), lifecycle.TakeBack); err != nil {
		return control.TaskChange{}, err
	}
	if _, removed := svc.Members.Removed(t.Target); !removed { // a removed target can never answer
		if err := svc.MayTakeBack(ctx, t); err != nil {
			return control.TaskChange{}, err
		}
	}
	if !dry.DryRun {
		if err := svc.thaw(ctx, t); err != nil {
			return control.TaskChange{}, svc.Contact.Explainer(t.Target, t).Explain(err)
		}
	}
	return svc.modify(t.Name, dry, "take back the share of", func(_ *state.Tx, t *state.Task) (bool, error) {
		return svc.command(t, lifecycle.TakeBack)
	})
}

func (svc *Service) thaw(ctx context.Context, t state.Task) error {
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	share, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // nothing to thaw; the next run reports the missing share
	}
	if err != nil {
		return err
	}
	return pool.Thaw(ctx, share)
}

// maxConflictFiles limits the files that Conflicts names. It counts all of them.
const maxConflictFiles = 1000

// Conflicts lists the files of a task's share that changed after the last replicated snapshot.
// After a failover, the promoted share lacks these changes.
func (svc *Service) Conflicts(ctx context.Context, t state.Task) (control.Conflicts, error) {
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return control.Conflicts{}, err
	}
	defer leave()
	share, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if errors.Is(err, fs.ErrNotExist) {
		return control.Conflicts{}, fail.ShareGone(t.Share, svc.Name())
	}
	if err != nil {
		return control.Conflicts{}, err
	}
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return control.Conflicts{}, err
	}
	base := slices.IndexFunc(snapshots, func(s btrfs.Snapshot) bool { return s.Origin == t.Base })
	if base < 0 {
		return control.Conflicts{}, fail.SnapshotNotFound(t.Name, t.LastCommitted, nil)
	}
	files, count, err := pool.Changed(ctx, share, snapshots[base], maxConflictFiles)
	found := control.Conflicts{
		Task: t.Name, Share: share.Name, Path: share.Path, Base: snapshots[base].Name,
		Count: int64(count), Files: []control.ConflictFile{},
	}
	for _, f := range files {
		found.Files = append(found.Files, control.ConflictFile{Path: f.Path, New: f.New, Bytes: f.Size, ModifiedAt: f.Modified})
	}
	return found, err
}
