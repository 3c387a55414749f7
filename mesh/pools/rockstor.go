package pools

import (
	"context"
	"errors"
	"log/slog"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// renameForRockstor durably converts the names that an earlier release or another system has left in a pool of Rockstor.
// It reports whether none is left.
func renameForRockstor(ctx context.Context, pool *Pool, log *slog.Logger) bool {
	disk, isDisk := pool.Opened.(*btrfs.Pool)
	target, isTarget := pool.Replicas.(*receive.Target)
	if !isDisk || !isTarget || !disk.UsesRockstorNames() {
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
