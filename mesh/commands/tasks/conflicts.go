package tasks

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/state"
)

// maxConflictFiles limits the files that Conflicts names. It counts all of them.
const maxConflictFiles = 1000

// Conflicts are the changes to a share that its target lacks.
type Conflicts struct {
	Share btrfs.Share
	Base  string // the last replicated snapshot
	Files []btrfs.ChangedFile
	Count int // of all changed files
}

// Conflicts lists the files of a task's share that changed after the last replicated snapshot.
// After a failover, the promoted share lacks these changes.
func (svc *Service) Conflicts(ctx context.Context, t state.Task) (Conflicts, error) {
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return Conflicts{}, err
	}
	defer leave()
	share, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if errors.Is(err, fs.ErrNotExist) {
		return Conflicts{}, fail.ShareGone(t.Share, svc.Name())
	}
	if err != nil {
		return Conflicts{}, err
	}
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return Conflicts{}, err
	}
	base := slices.IndexFunc(snapshots, func(s btrfs.Snapshot) bool { return s.Origin == t.Base })
	if base < 0 {
		return Conflicts{}, fail.SnapshotNotFound(t.Name, t.LastCommitted, nil)
	}
	files, count, err := pool.Changed(ctx, share, snapshots[base], maxConflictFiles)
	if err != nil {
		return Conflicts{}, err
	}
	return Conflicts{Share: share, Base: snapshots[base].Name, Files: files, Count: count}, nil
}
