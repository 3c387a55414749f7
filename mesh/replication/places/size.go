package places

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
)

// maxMeasuring limits the time for the size of one snapshot, all of whose metadata has to be read.
const maxMeasuring = 3 * time.Second

// Measure counts the bytes in the files of a snapshot in a pool or vault. It gives up after limit.
func Measure(ctx context.Context, pool *pools.Pool, snapshot btrfs.UUID, limit time.Duration) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	all, err := pool.CountChanges(ctx, btrfs.CountRequest{After: snapshot})
	if err != nil {
		return 0, err
	}
	return all.Bytes, nil
}

func selectSnapshot(r Replica, origin btrfs.UUID) Selector {
	return Selector{Pool: r.Copy.PoolName, Key: string(r.Copy.ID.Key), Source: r.Copy.ID.Source, Snapshot: origin}
}

func (l local) Size(ctx context.Context, r Replica, origin btrfs.UUID) (int64, error) {
	return l.SizeFor(ctx, l.Me, selectSnapshot(r, origin))
}

func (m member) Size(ctx context.Context, r Replica, origin btrfs.UUID) (int64, error) {
	sizes, err := Read[int64](ctx, m.Contact, m.peer.ID, Request{Section: Size, Replica: selectSnapshot(r, origin)})
	if err != nil {
		return 0, err
	}
	if len(sizes.Items) != 1 || sizes.Items[0] < 0 {
		return 0, fmt.Errorf("%s has sent no valid size", m.peer.Name)
	}
	return sizes.Items[0], nil
}

// SizeFor measures a snapshot of a local replica for an appliance that may read it.
func (svc *Service) SizeFor(ctx context.Context, reader certs.ID, which Selector) (int64, error) {
	if !svc.MayRead(ctx, reader, which) {
		return 0, ErrNotReadable()
	}
	r, err := svc.find(ctx, which)
	if err != nil {
		return 0, err
	}
	pool, leave, err := svc.Pools.Look(ctx, r.Pool)
	if err != nil {
		return 0, err
	}
	defer leave()
	return sizeIn(ctx, pool, r, which.Snapshot)
}

func sizeIn(ctx context.Context, pool *pools.Pool, r inventory.Replica, origin btrfs.UUID) (int64, error) {
	i := slices.IndexFunc(r.Entries, func(e catalog.Entry) bool { return e.Origin == origin })
	if i < 0 {
		return 0, ErrNoSnapshot
	}
	size, err := Measure(ctx, pool, r.Entries[i].Local, maxMeasuring)
	// A pool records an upper bound that allows for compressed and cloned data, which a transfer keeps.
	if bound := r.Entries[i].Received.SizeBytes; bound > 0 && !r.Pool.IsVault() {
		size = min(size, bound)
	}
	return size, err
}

// estimateSize returns about the size of the newest snapshot of r, without reading it. A vault records sizes only in
// full runs, so its growth counts too.
func estimateSize(r inventory.Replica) int64 {
	if size := r.Newest().SizeBytes; size > 0 && !r.Pool.IsVault() {
		return size
	}
	return r.Usage()
}
