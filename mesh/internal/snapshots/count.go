package snapshots

import (
	"context"
	"errors"
	"maps"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/lifecycle"
)

// changeCache remembers the changes of source snapshots. The zero value is empty. It is safe for
// concurrent use.
type changeCache struct {
	mu      sync.Mutex
	byShare map[btrfs.UUID]map[btrfs.UUID]btrfs.Changes // the inner maps are by snapshot
}

func (c *changeCache) load(share btrfs.UUID) map[btrfs.UUID]btrfs.Changes {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.byShare[share])
}

func (c *changeCache) store(share btrfs.UUID, counts map[btrfs.UUID]btrfs.Changes) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byShare == nil {
		c.byShare = map[btrfs.UUID]map[btrfs.UUID]btrfs.Changes{}
	}
	c.byShare[share] = counts
}

// countOnSource fills in the changes that no target has reported. It compares a local snapshot with the
// next in list, which is ordered newest first, if that is a local snapshot of the same subvolume.
func (svc *Service) countOnSource(ctx context.Context, s Subject, list []Snapshot) error {
	if !lifecycle.KindOf(s.Tasks[0]).OfShare() {
		return nil
	}
	pool, leave, err := svc.Pools.Look(ctx, svc.poolOf(s))
	if err != nil {
		return err
	}
	defer leave()
	all, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return err
	}
	shareOf := map[btrfs.UUID]btrfs.UUID{}
	for _, snap := range all {
		if snap.ReadOnly {
			shareOf[snap.UUID] = snap.ShareUUID
		}
	}
	known := svc.changes.load(s.Tasks[0].ShareUUID)
	counts := map[btrfs.UUID]btrfs.Changes{}
	var failures []error
	defer svc.changes.store(s.Tasks[0].ShareUUID, counts)
	for i, snap := range list {
		share, isLocal := shareOf[snap.Origin]
		changes, cached := known[snap.Origin]
		hasPredecessor := i+1 < len(list) && shareOf[list[i+1].Origin] == share
		if snap.Changes != nil || !isLocal || (!cached && !hasPredecessor) {
			continue
		}
		if !cached {
			counted, failed := pool.CountChanges(ctx, btrfs.CountRequest{Before: list[i+1].Origin, After: snap.Origin})
			if failed != nil {
				failures = append(failures, failed)
				continue
			}
			changes = counted
		}
		counts[snap.Origin] = changes
		list[i].Changes = &changes
	}
	return errors.Join(failures...)
}
