package pools

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// isBackupDisk reports whether a pool has only served as the target of local tasks, which do not claim it.
func isBackupDisk(v View) bool { return v.There.Used && v.There.Owner == "" }

// mayRename reports whether a pool is in use here. A visiting disk may return to a release that cannot read the new names.
func (p *Set) mayRename(ctx context.Context, pool *Pool, v View) bool {
	if v.There.Owner == p.Me || isReferenced(v.UUID, p.Meant()) {
		return true
	}
	replicas, _ := pool.Replicas.Replicas(ctx) // any readable one is enough
	return slices.ContainsFunc(replicas, func(r receive.Replica) bool { return r.Source == p.Me })
}

// renameForRockstor durably converts the names in a pool of Rockstor that were given without regard to it.
// It reports whether none is left.
func renameForRockstor(ctx context.Context, pool *Pool, log *slog.Logger) bool {
	disk, isDisk := pool.Opened.(*btrfs.Pool)
	target, isTarget := pool.Replicas.(*receive.Target)
	if !isDisk || !isTarget {
		return true
	}
	replicas, replicaErr := target.RenameForRockstor(ctx)
	snapshots, snapshotErr := disk.RenameForRockstor(ctx)
	err := errors.Join(replicaErr, snapshotErr)
	if replicas+snapshots > 0 {
		err = errors.Join(err, disk.Sync())
		log.Info("snapshots renamed for Rockstor", "pool", pool.Name, "names", replicas+snapshots)
	}
	if err != nil {
		log.Warn("snapshots not renamed for Rockstor", "pool", pool.Name, "err", err)
	}
	return err == nil
}

// SnapshotBaseNames calls [btrfs.Pool.SnapshotBaseNames].
func (p *Pool) SnapshotBaseNames(ctx context.Context) ([]string, error) {
	disk, ok := p.direct().Shares.(*btrfs.Pool)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return disk.SnapshotBaseNames(ctx)
}
