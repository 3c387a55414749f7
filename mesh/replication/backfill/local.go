package backfill

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/replication/places"
)

// holder holds the fetched snapshots. No task can have this name.
const holder = "drain+history"

// Sweep releases the fetched snapshots in a pool. It is also called before the pool is used, for those that a crash has left.
func (svc *Service) Sweep(ctx context.Context, pool *pools.Pool) {
	held, err := pool.SnapshotsHeldBy(ctx, holder)
	if err == nil && len(held) > 0 {
		err = svc.Catalog.In(pool).DiscardCopies(ctx, holder)
	}
	if err != nil {
		svc.Log.Warn("fetched snapshots not released", "pool", pool.Name, "err", err)
	}
}

// localSnapshots are the snapshots of the share in the pool of the source. Retention deletes none of them before close.
type localSnapshots struct {
	*copying
	byOrigin map[btrfs.UUID]btrfs.Snapshot
	releases []func()
}

func (c *copying) openLocal(ctx context.Context) (*localSnapshots, error) {
	entries, err := c.Catalog.In(c.pool).SourceSnapshotsOf(ctx, c.Task.ShareUUID, nil)
	if err != nil {
		return nil, fmt.Errorf("list the local snapshots: %w", err)
	}
	fetched, err := c.pool.SnapshotsHeldBy(ctx, holder)
	if err != nil {
		return nil, fmt.Errorf("list the fetched snapshots: %w", err)
	}
	l := &localSnapshots{copying: c, byOrigin: map[btrfs.UUID]btrfs.Snapshot{}}
	for _, snap := range fetched {
		l.byOrigin[snap.Origin] = snap
	}
	for _, e := range entries {
		if !e.IsIntact() || e.IsFiltered() || e.Source.HeldBy(holder) {
			continue
		}
		l.releases = append(l.releases, c.Catalog.InUse.Acquire(e.Local))
		// One that is unreadable or has just been deleted is fetched like any other.
		if isUnmodified, err := c.pool.IsAsTaken(ctx, e.Source); err == nil && isUnmodified {
			l.byOrigin[e.Origin] = e.Source
		}
	}
	return l, nil
}

func (l *localSnapshots) close() {
	for _, release := range l.releases {
		release()
	}
}

// isOwn reports whether the pool has the original of a snapshot.
func (l *localSnapshots) isOwn(origin btrfs.UUID) bool { return l.byOrigin[origin].UUID == origin }

// obtain returns a local copy of s. It fetches a missing one as an increment on its nearest local neighbour.
func (l *localSnapshots) obtain(ctx context.Context, h histories, s model.Snapshot) (btrfs.Snapshot, error) {
	if snap, isLocal := l.byOrigin[s.Origin]; isLocal {
		return snap, nil
	}
	order := places.Order{Name: s.Name, Origin: s.Origin}
	newer, older := h.neighbours(s)
	for _, neighbour := range append(newer, older...) {
		if order.Parent, order.Increment = l.byOrigin[neighbour.Origin]; order.Increment {
			break
		}
	}
	snap, err := l.fetch(ctx, s, order)
	if err != nil {
		return btrfs.Snapshot{}, err
	}
	l.byOrigin[s.Origin] = snap
	return snap, nil
}

// keepOnly releases the fetched snapshots except the parent of the next one.
func (l *localSnapshots) keepOnly(ctx context.Context, parent btrfs.Snapshot) error {
	for _, snap := range l.byOrigin {
		if !snap.HeldBy(holder) || snap.UUID == parent.UUID {
			continue
		}
		if err := l.Catalog.In(l.pool).Discard(ctx, snap, holder); err != nil {
			return fmt.Errorf("release snapshot %s: %w", snap.Name, err)
		}
	}
	return nil
}

// fetch completes an order for the old holder, and holds what that sends under the record s.
func (c *copying) fetch(ctx context.Context, s model.Snapshot, order places.Order) (snap btrfs.Snapshot, err error) {
	order.Replica.Copy = c.From
	order.Replica.Task.Name = c.Task.Name // its bandwidth limit applies
	order.Replica.Task.ShareName = c.Task.Share
	order.Into = c.pool
	err = c.Holders.OfCopy(c.From).Fetch(ctx, order, func(got receive.Received) (err error) {
		snap, err = c.Catalog.In(c.pool).HoldCopy(ctx, catalog.Entry{Snapshot: s, Received: got}, holder)
		return err
	})
	return snap, err
}
