package snapshots

import (
	"context"
	"errors"
	"maps"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/replication/guard"
)

// changeCache remembers the changes of the snapshots of each share or replica. The zero value is empty. It is
// safe for concurrent use.
type changeCache[Owner comparable] struct {
	mu      sync.Mutex
	byOwner map[Owner]map[btrfs.UUID]btrfs.Changes // the inner maps are by the local UUID of a snapshot
}

func (c *changeCache[Owner]) load(owner Owner) map[btrfs.UUID]btrfs.Changes {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.byOwner[owner])
}

func (c *changeCache[Owner]) store(owner Owner, counts map[btrfs.UUID]btrfs.Changes) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byOwner == nil {
		c.byOwner = map[Owner]map[btrfs.UUID]btrfs.Changes{}
	}
	c.byOwner[owner] = counts
}

// receivedChanges returns the changes that the guard has counted in a replica, by local UUID.
func (svc *Service) receivedChanges(pool *pools.Pool, r inventory.Replica, items []catalog.Item) map[btrfs.UUID]btrfs.Changes {
	known := svc.received.load(r.ID)
	counts := make(map[btrfs.UUID]btrfs.Changes, len(items))
	for i, item := range items {
		if i > 0 && item.Provenance.Ignored != items[i-1].Provenance.Ignored { // the count would show the new patterns
			continue
		}
		if changes, isKnown := known[item.Local]; isKnown {
			counts[item.Local] = changes
			continue
		}
		changes, err := guard.Changes(pool, r.Replica, item.Received)
		if err != nil {
			svc.Log.Warn("change counts not read", "replica", r.Address, "err", err)
		}
		if changes != nil && !item.Local.IsZero() {
			counts[item.Local] = *changes
		}
	}
	svc.received.store(r.ID, counts)
	return counts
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
