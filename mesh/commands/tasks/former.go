package tasks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// FrozenShares returns the outermost shares of a pool that a handover made read-only and that a failback has
// replaced. Lists of shares omit them, as they do any read-only subvolume.
func (svc *Service) FrozenShares(ctx context.Context, pool *pools.Pool) ([]btrfs.Share, error) {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return nil, err
	}
	byName := map[string]btrfs.Share{}
	for uuid := range formerShares(table, pool.UUID) {
		share, err := pool.ShareByUUID(ctx, uuid)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("find former share %s: %w", uuid, err)
		}
		if share.ReadOnly {
			byName[share.Name] = share
		}
	}
	var frozen []btrfs.Share
	for _, root := range sharetree.OfNames(slices.Sorted(maps.Keys(byName))).Roots() {
		outer := byName[root.Name]
		// A part that was once restored or promoted looks like a snapshot now, so Nested lacks it.
		for _, part := range root.Parts() {
			outer.Nested = append(outer.Nested, root.PathTo(part))
		}
		outer.Nested = slices.Compact(slices.Sorted(slices.Values(outer.Nested)))
		frozen = append(frozen, outer)
	}
	return frozen, nil
}

// formerShares returns the subvolumes of a pool that a task has left and that none has now.
func formerShares(table shares.Table, pool btrfs.UUID) map[btrfs.UUID]bool {
	former := map[btrfs.UUID]bool{}
	for _, t := range table.Tasks {
		for _, uuid := range table.Of(t).Former {
			if t.Pool == pool {
				former[uuid] = true
			}
		}
	}
	for _, t := range table.Tasks {
		if t.Enabled || t.Phase == task.HandedOver {
			delete(former, t.ShareUUID)
		}
	}
	return former
}
