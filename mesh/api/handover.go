package api

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// HandOver begins to move a share to the target of a task: the next run makes the share
// read-only, sends what is new, and ends the task. What comes after that is up to a
// person on the target.
func (a *API) HandOver(_ context.Context, req control.TaskRequest) (control.TaskChange, error) {
	return a.changeTask(req.Task, req.Dry, "hand over the share of", func(tx *state.Tx, t *state.Task) (unchanged bool, err error) {
		switch {
		case !t.HandedOver.IsZero():
			return true, nil
		case !t.Enabled:
			return false, control.Fail(control.CodeTaskDisabled, "task", t.Name)
		case !t.ReceivedFrom.IsZero():
			return false, control.Usage("%s is a replica here, and not a share that can be handed over.", t.Share)
		}
		all, err := tx.Tasks()
		for _, other := range all {
			if other.ShareUUID == t.ShareUUID && !other.HandedOver.IsZero() {
				return false, a.handedOver(other)
			}
		}
		t.HandedOver, t.RunRequested, t.Failures, t.NextTry = a.Now(), time.Now().UTC(), 0, time.Time{}
		return false, err
	})
}

// TakeBack undoes HandOver: the share is writable again and its task goes on. It asks the
// target first, as two writable copies would go apart.
func (a *API) TakeBack(ctx context.Context, req control.TaskRequest) (control.TaskChange, error) {
	t, err := a.taskMeant(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	if t.HandedOver.IsZero() {
		return control.TaskChange{}, control.Fail(control.CodeNotHandedOver, "task", t.Name)
	}
	if err := a.MayTakeBack(ctx, t); err != nil {
		return control.TaskChange{}, err
	}
	if !req.DryRun {
		if err := a.thaw(ctx, t); err != nil {
			return control.TaskChange{}, a.Explainer(t.Target, t).Explain(err)
		}
	}
	return a.changeTask(t.Name, req.Dry, "take back the share of", func(_ *state.Tx, t *state.Task) (unchanged bool, err error) {
		t.HandedOver, t.Enabled, t.Changed = time.Time{}, true, a.Now()
		return false, nil
	})
}

func (a *API) thaw(ctx context.Context, t state.Task) error {
	pool, leave, err := a.use(ctx, t.Pool, t.PoolName)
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

// handedOver is the error of a task whose share is the target's now; nil: it is not.
func (a *API) handedOver(t state.Task) error {
	if t.HandedOver.IsZero() {
		return nil
	}
	return control.Fail(control.CodeShareHandedOver, "share", t.Share, "target", a.Peers.NameOf(t.Target), "since", t.HandedOver, "task", t.Name)
}

// maxConflictFiles limits the files that Conflicts names. It counts all of them.
const maxConflictFiles = 1000

// Conflicts tells what changed in the share of a task since the newest snapshot that its
// target is known to have: after a promotion there, what the promoted share never had.
func (a *API) Conflicts(ctx context.Context, req control.TaskRequest) (control.Conflicts, error) {
	t, err := a.taskMeant(req.Task)
	if err != nil {
		return control.Conflicts{}, err
	}
	pool, leave, err := a.use(ctx, t.Pool, t.PoolName)
	if err != nil {
		return control.Conflicts{}, err
	}
	defer leave()
	share, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if errors.Is(err, fs.ErrNotExist) {
		return control.Conflicts{}, control.Fail(control.CodeShareNotFound, "share", t.Share, "appliance", a.Name())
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
		return control.Conflicts{}, control.Fail(control.CodeSnapshotNotFound, "task", t.Name, "snapshot", t.LastCommitted)
	}
	files, count, err := pool.Changed(ctx, share, snapshots[base], maxConflictFiles)
	found := control.Conflicts{Task: t.Name, Share: share.Name, Path: share.Path, Base: snapshots[base].Name, Count: int64(count), Files: []control.ConflictFile{}}
	for _, f := range files {
		found.Files = append(found.Files, control.ConflictFile{Path: f.Path, New: f.New, Bytes: f.Size, ModifiedAt: f.Modified})
	}
	return found, err
}
