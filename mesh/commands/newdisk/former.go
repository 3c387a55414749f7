package newdisk

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/loss"
	"btrmesh/state"
)

// leftBehind returns the account of the snapshots that the tasks of a pool have on its former disk.
func (svc *Service) leftBehind(ctx context.Context, disk *pools.Pool, tasks []state.Task) (loss.Account, error) {
	tasks = seq.Filter(tasks, func(t state.Task) bool { return t.Pool != disk.UUID })
	if len(tasks) == 0 {
		return loss.Account{}, nil
	}
	mounted, err := svc.Pools.See(nil) // also the mounts that are no pools
	if err != nil {
		return loss.Account{}, fmt.Errorf("look for the former disk: %w", err)
	}
	i := slices.IndexFunc(mounted, func(m btrfs.Mount) bool { return m.UUID == tasks[0].Pool && m.Top && m.Err == nil })
	if i < 0 {
		return svc.Snapshots.LeavingDisk(ctx, nil, tasks)
	}
	former, err := svc.Pools.Open(pools.Place{Name: disk.Name, Path: mounted[i].Path})
	if err != nil {
		svc.Log.Warn("former disk not opened", "path", mounted[i].Path, "err", err)
		return svc.Snapshots.LeavingDisk(ctx, nil, tasks)
	}
	defer former.Close() //nolint:errcheck // opened for reading
	return svc.Snapshots.LeavingDisk(ctx, former, tasks)
}
