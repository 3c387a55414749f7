package source

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// forksOf returns the forks for the snapshot that has just been taken of the share of t.
func (svc *Service) forksOf(ctx context.Context, pool *pools.Pool, t state.Task) (model.Forks, error) {
	forks, err := svc.Catalog.In(pool).Forks(ctx, t)
	if err != nil || len(forks) > 0 {
		return forks, err
	}
	record, err := shares.Get(svc.Store, t)
	if err != nil {
		return nil, err
	}
	continuesShare := len(record.Former) > 0 && record.ID != t.ShareUUID
	if !continuesShare || shares.Lineage(t) != t.ShareUUID {
		return nil, nil
	}
	taken, err := pool.SnapshotsOf(ctx, t.ShareUUID)
	if err != nil || len(taken) > 1 {
		return nil, err
	}
	return svc.forksOfImport(pool, t.ShareUUID, record.Former[0])
}

// forksOfImport returns the forks of a subvolume that another tool has put in the place of former, on a disk without its
// history. It supersedes only a snapshot that it provably descends from.
func (svc *Service) forksOfImport(pool *pools.Pool, subvolume, former btrfs.UUID) (model.Forks, error) {
	origin, err := receivedAncestor(pool, subvolume)
	if err != nil {
		return nil, fmt.Errorf("trace the origin of the share: %w", err)
	}
	for _, c := range svc.Inventory.Current().CopiesOf(former) {
		if c.Snapshot == origin && !origin.IsZero() {
			from := model.Snapshot{Origin: origin, Share: c.Share, Provenance: model.Provenance{Sequence: c.Sequence, Forks: c.Forks}}
			return model.ForksOfRestore(from, nil), nil
		}
	}
	return model.Forks{{Share: former, Origin: origin}}, nil
}

// receivedAncestor returns the origin of the received snapshot that a subvolume was made from, or zero.
func receivedAncestor(pool *pools.Pool, subvolume btrfs.UUID) (btrfs.UUID, error) {
	for !subvolume.IsZero() {
		info, err := pool.Subvolume(subvolume)
		if errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil || !info.ReceivedUUID.IsZero() {
			return info.ReceivedUUID, err
		}
		subvolume = info.ParentUUID
	}
	return btrfs.UUID{}, nil
}
