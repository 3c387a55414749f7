package event

import (
	"log/slog"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
)

// StateDamaged returns a state.damaged event.
func StateDamaged(err error, movedTo string) Event {
	return newEvent(slog.LevelError, "state.damaged", "the state was damaged", "err", err, "moved_to", movedTo)
}

// StateRepaired returns a state.repaired event.
func StateRepaired(tasks, grants, records int) Event {
	return newEvent(slog.LevelWarn, "state.repaired", "the state was repaired",
		"tasks", tasks, "grants", grants, "records", records)
}

// PoolAdopted returns a pool.adopted event.
func PoolAdopted(pool string, uuid btrfs.UUID) Event {
	return newEvent(slog.LevelInfo, "pool.adopted", "pool adopted", "pool", pool, "uuid", uuid)
}

// PoolMounted returns a pool.mounted event.
func PoolMounted(pool, path string) Event {
	return newEvent(slog.LevelInfo, "pool.mounted", "pool available", "pool", pool, "path", path)
}

// PoolGone returns a pool.gone event.
func PoolGone(pool, path, state, problem string, hints hint.List) Event {
	return newEvent(slog.LevelWarn, "pool.gone", "pool unavailable",
		"pool", pool, "path", path, "state", state, "err", problem, "hints", hints)
}

// PoolReplaced returns a pool.replaced event.
func PoolReplaced(task, pool string, was, is btrfs.UUID) Event {
	return newEvent(slog.LevelWarn, "pool.replaced", "the target pool is on a different file system now",
		"task", task, "pool", pool, "was", was, "is", is)
}

// GrantGiven returns a grant.given event.
func GrantGiven(peer, pool string, quota int64) Event {
	return newEvent(slog.LevelInfo, "grant.given", "grant given", "peer", peer, "pool", pool, "quota", quota)
}

// GrantWithdrawn returns a grant.withdrawn event.
func GrantWithdrawn(peer, pool string) Event {
	return newEvent(slog.LevelInfo, "grant.withdrawn", "grant withdrawn", "peer", peer, "pool", pool)
}

// ShareReverted returns a share.reverted event.
func ShareReverted(share, pool, kind, snapshot, saved string) Event {
	return newEvent(slog.LevelInfo, "share.reverted", "share restored in place",
		"share", share, "pool", pool, "kind", kind, "snapshot", snapshot, "saved", saved)
}

// SnapshotPruned returns a snapshot.pruned event.
func SnapshotPruned(task, share, snapshot string) Event {
	return newEvent(slog.LevelInfo, "snapshot.pruned", "snapshot pruned",
		"task", task, "share", share, "snapshot", snapshot)
}

// SnapshotReleased returns a snapshot.pruned event.
func SnapshotReleased(task, snapshot string) Event {
	return newEvent(slog.LevelInfo, "snapshot.pruned", "snapshot released", "task", task, "snapshot", snapshot)
}

// SnapshotDamaged returns a snapshot.damaged event.
func SnapshotDamaged(task, snapshot string) Event {
	return newEvent(slog.LevelWarn, "snapshot.damaged", "the local snapshot is damaged or modified; restoring from the target",
		"task", task, "snapshot", snapshot)
}

// ReplicaDamaged returns a replica.damaged event.
func ReplicaDamaged(replica, pool, problem string) Event {
	return newEvent(slog.LevelWarn, "replica.damaged", "replica differs from its source",
		"replica", replica, "pool", pool, "err", problem)
}

// ReplicaVerified returns a replica.verified event.
func ReplicaVerified(replica, pool, snapshot string, bytes int64) Event {
	return newEvent(slog.LevelInfo, "replica.verified", "replica matches its source",
		"replica", replica, "pool", pool, "snapshot", snapshot, "bytes", bytes)
}

// ReplicaDeleted returns a replica.deleted event.
func ReplicaDeleted(replica, pool string, snapshots int64) Event {
	return newEvent(slog.LevelInfo, "replica.deleted", "replica deleted",
		"replica", replica, "pool", pool, "snapshots", snapshots)
}

// ReplicaRestored returns a replica.restored event.
func ReplicaRestored(replica, share, pool, snapshot string) Event {
	return newEvent(slog.LevelInfo, "replica.restored", "replica restored",
		"replica", replica, "share", share, "pool", pool, "snapshot", snapshot)
}

// ReplicaPromoted returns a replica.promoted event.
func ReplicaPromoted(replica, share, pool, snapshot string) Event {
	return newEvent(slog.LevelInfo, "replica.promoted", "replica promoted",
		"replica", replica, "share", share, "pool", pool, "snapshot", snapshot)
}

// ReplicaRepaired returns a replica.repaired event.
func ReplicaRepaired(replica, pool, snapshot string, files, bytes int64) Event {
	return newEvent(slog.LevelInfo, "replica.repaired", "replica repaired",
		"replica", replica, "pool", pool, "snapshot", snapshot, "files", files, "bytes", bytes)
}
