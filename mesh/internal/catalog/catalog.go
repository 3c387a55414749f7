// Package catalog is the only code that lists, marks, pins or deletes local snapshots.
package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// Catalog keeps the records of the snapshots in the local pools. It is safe for concurrent use.
type Catalog struct {
	Store *state.Store
	Log   *slog.Logger
	Now   func() time.Time
	InUse InUse

	readers atomic.Uint64 // numbers the holds of HoldForReading
}

// HoldForReading protects a source snapshot from retention until release is called.
func (e *Catalog) HoldForReading(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot) (release func(), err error) {
	reader := fmt.Sprint(pools.Reader, e.readers.Add(1))
	if err := pool.HoldSnapshot(ctx, snap, reader); err != nil {
		return nil, err
	}
	return func() {
		if err := pool.ReleaseSnapshot(context.WithoutCancel(ctx), snap, reader); err != nil {
			e.Log.Warn("snapshot not released", "snapshot", snap.Name, "err", err)
		}
	}, nil
}
