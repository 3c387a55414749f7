package files

import (
	"context"
	"errors"
	"io/fs"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
)

// open returns a pool that stays open until the request ends, and an empty store for it.
func (c *shareIndex) open(ctx context.Context, v pools.View) (*pools.Pool, *browse.Local, error) {
	pool, leave, err := c.Pools.Look(ctx, v)
	if err != nil {
		return nil, nil, err
	}
	c.onClose(leave)
	return pool, &browse.Local{Open: pool.OpenUUID, Acquire: c.Catalog.InUse.Acquire, Changes: &c.changes}, nil
}

// sourceStore returns the snapshots of a share in its own pool, including those from before a rollback.
func (c *shareIndex) sourceStore(ctx context.Context, s *ownShare) (browse.Store, error) {
	pool, store, err := c.open(ctx, s.pool)
	if err != nil {
		return nil, err
	}
	all, err := c.Catalog.In(pool).SourceSnapshotsOf(ctx, s.UUID, s.tasks)
	if err != nil {
		return nil, err
	}
	for _, e := range all {
		if c.holds {
			c.onClose(c.Catalog.InUse.Acquire(e.Local))
			if _, err := pool.Subvolume(e.Local); errors.Is(err, fs.ErrNotExist) { // just pruned
				continue
			}
		}
		if pin, _ := e.Pin(model.PinUndo); pin.Extra && c.Now().Sub(pin.CreatedAt) < repairTime {
			c.noteSaved(e.Origin)
		}
		described := browse.SnapshotOf(e.Snapshot)
		switch unmodified, err := pool.IsAsTaken(ctx, e.Source); {
		case err != nil:
			described.Problem = err.Error()
		case !unmodified:
			described.Problem = "it was modified after it was taken"
		}
		store.Add(described, e.Local)
	}
	return inPool(pool, store), pool.Abandoned()
}

// locationOf returns the location of a replica, here or on a member.
func (c *shareIndex) locationOf(ctx context.Context, replica inventory.Copy) browse.Location {
	ref := replicaRef{Source: replica.ID.Source, Share: string(replica.ID.Key), Pool: replica.PoolName, Disk: replica.ID.Pool}
	if replica.ID.Holder == c.Me {
		return c.replicaLocation(ctx, ref)
	}
	writer, _ := c.current().Writer(replica.Route())
	if replica.ID.Source != c.Me {
		writer.Name = ""
	}
	return c.remoteLocation(replica.ID.Holder, ref, writer.Name)
}

func (c *shareIndex) replicaLocation(ctx context.Context, ref replicaRef) browse.Location {
	store, err := c.replicaStore(ctx, ref)
	return browse.Location{Appliance: c.Name(), Pool: ref.Pool, Store: store, Err: err}
}

// poolOf finds the pool of a replica, even if it was renamed or its disk was replaced.
func (svc *Service) poolOf(ref replicaRef) pools.View {
	view := svc.Pools.Of(ref.Disk, ref.Pool)
	if named, ok := svc.Pools.Named(ref.Pool); ok && !view.Usable(false) {
		return named
	}
	return view
}

// replicaStore returns the snapshots of a replica in a local pool.
func (c *shareIndex) replicaStore(ctx context.Context, ref replicaRef) (browse.Store, error) {
	pool, store, err := c.open(ctx, c.poolOf(ref))
	if err != nil {
		return nil, err
	}
	replica, found, err := pool.Find(ctx, ref.Source.String(), ref.Share)
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, browse.ErrNoReplica
	}
	entries, err := c.Catalog.In(pool).ReplicaEntries(replica)
	if err != nil {
		return nil, err
	}
	bins, err := pool.Bins(ctx, replica)
	if err != nil {
		return nil, err
	}
	for _, bin := range bins {
		c.onClose(c.Catalog.InUse.Acquire(bin.UUID))
	}
	if model.IsVault(pool.Name) {
		return c.vaultStore(ctx, pool.Name, replica.Share, entries)
	}
	for _, e := range entries {
		store.AddReceived(e.Received, e.Snapshot)
	}
	store.Unreadable = func(ctx context.Context, origin btrfs.UUID, path string) {
		c.NoteUnreadable(ctx, catalog.Unreadable{Pool: pool, Replica: replica, Origin: origin, Path: path})
	}
	deleted := &browse.LocalBins{Owner: pool.UUID.String() + replica.Path, Bins: bins, Open: pool.OpenUUID}
	return inPool(pool, browse.WithBins(store, deleted)), pool.Abandoned()
}

// vaultStore returns the snapshots of a replica in a vault. Retention spares them, and all reads share one lock, until the request ends.
func (c *shareIndex) vaultStore(ctx context.Context, pool, key string, entries []catalog.Entry) (browse.Store, error) {
	v, err := c.Vaults.OfPool(pool)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		c.onClose(c.Catalog.InUse.Acquire(e.Local))
	}
	c.onClose(v.Hold(ctx))
	return inVault(v, v.WithBins(key, v.Files(catalog.Snapshots(entries)))), nil
}
