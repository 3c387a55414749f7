package tasks

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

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
