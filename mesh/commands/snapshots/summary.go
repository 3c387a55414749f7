package snapshots

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
)

// History is like List, but does not count the changes of each snapshot.
func (svc *Service) History(ctx context.Context, s Subject) (model.Listing[Snapshot], error) {
	return svc.list(ctx, s)
}

// ShareSize estimates the bytes in a live share, without its nested subvolumes.
func (svc *Service) ShareSize(ctx context.Context, at pools.View, name string) (int64, error) {
	pool, leave, err := svc.Pools.Look(ctx, at)
	if err != nil {
		return 0, err
	}
	defer leave()
	share, err := pool.Share(ctx, name)
	if err != nil {
		return 0, fmt.Errorf("find %s: %w", name, err)
	}
	if _, err := pool.Generation(ctx, share); err != nil { // the estimate omits writes that are not flushed
		return 0, fmt.Errorf("flush %s: %w", name, err)
	}
	return pool.Estimate(ctx, share, btrfs.UUID{})
}

// ReplicaSize estimates the bytes in the newest snapshot of a replica.
func (svc *Service) ReplicaSize(ctx context.Context, r inventory.Replica) (int64, error) {
	pool, leave, err := svc.Pools.Look(ctx, r.Pool)
	if err != nil {
		return 0, err
	}
	defer leave()
	share, _, err := pool.Received(ctx, r.Source, r.Share, pools.Any)
	if err != nil {
		return 0, fmt.Errorf("find %s: %w", r.Name, err)
	}
	return pool.Estimate(ctx, share, btrfs.UUID{})
}
