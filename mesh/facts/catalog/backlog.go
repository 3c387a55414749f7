package catalog

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
)

const backlogSuffix = "+backlog"

// BacklogHolder names the second hold that a task has on the snapshots that wait to be sent. No task
// can have this name.
func BacklogHolder(task string) string { return task + backlogSuffix }

// InBacklog reports whether a snapshot waits to be sent by a task.
func InBacklog(snap btrfs.Snapshot, task string) bool { return snap.HeldBy(BacklogHolder(task)) }

// HeldOnlyBy reports whether releasing the holds of a task deletes a snapshot.
func HeldOnlyBy(snap btrfs.Snapshot, task string) bool {
	return !slices.ContainsFunc(snap.Tasks, func(holder string) bool { return holder != task && holder != BacklogHolder(task) })
}

// SpaceFloor returns the free space below which a backlog is thinned: a tenth of the pool, but at most 100 GiB.
func SpaceFloor(space btrfs.Space) uint64 { return min(space.Total/10, 100<<30) }

// HeldBy returns the snapshots that a task holds.
func HeldBy(all []btrfs.Snapshot, task string) []btrfs.Snapshot {
	return seq.Filter(all, func(s btrfs.Snapshot) bool { return s.HeldBy(task) || InBacklog(s, task) })
}

// Enqueue makes a task hold a snapshot and adds it to the backlog, unless the target has it or there is none.
func Enqueue(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, t state.Task) error {
	if snap.Origin == t.Base || (snap.HeldBy(t.Name) && InBacklog(snap, t.Name)) {
		return nil
	}
	if !t.LocalOnly { // first, or a run could take it for the remains of a failed one
		if err := pool.HoldSnapshot(ctx, snap, BacklogHolder(t.Name)); err != nil {
			return err
		}
	}
	return pool.HoldSnapshot(ctx, snap, t.Name)
}

// Dequeue removes a snapshot that the target has received from the backlog of a task. The task keeps
// holding it.
func Dequeue(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, task string) error {
	if err := pool.HoldSnapshot(ctx, snap, task); err != nil { // the marker must not be the last hold
		return err
	}
	return pool.ReleaseSnapshot(ctx, snap, BacklogHolder(task))
}

// EndHolds ends the holds of a task on a snapshot that has another holder.
func EndHolds(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, task string) error {
	if InBacklog(snap, task) {
		if err := pool.ReleaseSnapshot(ctx, snap, BacklogHolder(task)); err != nil {
			return err
		}
	}
	return pool.ReleaseSnapshot(ctx, snap, task)
}

// thin returns half of a backlog for deletion. The rest stays evenly spread. The oldest snapshot goes
// only when two remain, and the newest goes last.
func thin[T any](backlog []T) (surplus []T) {
	if len(backlog) <= 2 {
		return backlog[:min(len(backlog), 1)]
	}
	for i := 1; i < len(backlog)-1; i += 2 {
		surplus = append(surplus, backlog[i])
	}
	return surplus
}
