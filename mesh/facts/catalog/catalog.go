// Package catalog is the only code that lists, marks, pins or deletes the snapshots in local pools.
//
// It combines what is stored about a snapshot into one model.Snapshot. Every deletion is a Plan, which
// checkDelete has ruled on, and a dry run shows the same Plan that Execute carries out. Execute checks the protections again.
//
// Retention stays within a lineage: a share and the subvolumes that provably descend from it.
//
// Damage is a mark on a snapshot. A snapshot that has not been verified inherits the mark of its parent.
package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
)

// Deps are the dependencies of a Catalog.
type Deps struct {
	Store *state.Store
	Log   *slog.Logger
	Clock func() model.Clock
}

// Catalog knows the snapshots in the local pools. It is safe for concurrent use.
type Catalog struct {
	Deps
	InUse InUse

	readers atomic.Uint64 // numbers the holds of HoldForReading

	mu     sync.Mutex
	caches map[btrfs.UUID]*cache // by pool
}

// New returns a Catalog. It does no I/O.
func New(d Deps) *Catalog { return &Catalog{Deps: d, caches: map[btrfs.UUID]*cache{}} }

// Pool is the catalog of one pool. It is valid while that pool is open, and safe for concurrent use.
type Pool struct {
	catalog *Catalog
	disk    *pools.Pool
	cache   *cache
}

// In returns the catalog of an open pool.
func (c *Catalog) In(disk *pools.Pool) *Pool {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.caches[disk.UUID]
	if known == nil || known.mountID != disk.MountID() {
		known = newCache(disk.MountID())
		c.caches[disk.UUID] = known
	}
	return &Pool{catalog: c, disk: disk, cache: known}
}

// Mounted prepares the catalog of a pool that has been mounted, and may have changed elsewhere. It
// removes the records of snapshots that no longer exist.
func (c *Catalog) Mounted(disk *pools.Pool) {
	p := c.In(disk)
	p.resetCache()
	if disk.ReadOnly() {
		return
	}
	if err := p.sweepRecords(); err != nil {
		c.Log.Warn("records of deleted snapshots not removed", "pool", disk.Name, "err", err)
	}
}

// HoldForReading protects a source snapshot from retention until release is called.
func (c *Catalog) HoldForReading(ctx context.Context, disk *pools.Pool, snap btrfs.Snapshot) (release func(), err error) {
	reader := fmt.Sprint(pools.Reader, c.readers.Add(1))
	if err := disk.HoldSnapshot(ctx, snap, reader); err != nil {
		return nil, err
	}
	return func() {
		if err := disk.ReleaseSnapshot(context.WithoutCancel(ctx), snap, reader); err != nil {
			c.Log.Warn("snapshot not released", "snapshot", snap.Name, "err", err)
		}
	}, nil
}
