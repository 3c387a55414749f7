package inventory

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/support/seq"
	"btrmesh/mesh/internal/facts/coverage"
	"btrmesh/mesh/pools"
)

// unsavedCheck caches a result of unsavedFiles.
type unsavedCheck struct {
	generation uint64
	sum        uint64
}

// unsavedFiles returns the checksum of the files in a replaced subvolume that are newer than its successor and its own snapshots.
func (svc *Service) unsavedFiles(ctx context.Context, pool *pools.Pool, old btrfs.Share, successor btrfs.UUID) (uint64, error) {
	generation, err := pool.Generation(ctx, old)
	if err != nil {
		return 0, err
	}
	return svc.newerFiles(ctx, pool, old, generation, successor)
}

// newerFiles is like unsavedFiles for a subvolume whose generation is known.
func (svc *Service) newerFiles(
	ctx context.Context, pool *pools.Pool, old btrfs.Share, generation uint64, successor btrfs.UUID,
) (uint64, error) {
	svc.mu.Lock()
	check := svc.replaced[old.UUID]
	svc.mu.Unlock()
	if check.generation == generation {
		return check.sum, nil
	}
	newest, err := pool.Subvolume(successor)
	if err != nil {
		return 0, err
	}
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return 0, err
	}
	for _, s := range slices.Backward(snapshots) {
		if s.ShareUUID == old.UUID && s.OTransID > newest.OTransID {
			if newest, err = pool.Subvolume(s.UUID); err != nil {
				return 0, err
			}
		}
	}
	sum, err := pool.NewerFiles(ctx, old, newest)
	if err != nil {
		return 0, err
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.replaced[old.UUID] = unsavedCheck{generation, sum}
	return sum, nil
}

// observeVisibleSnapshots notes in m which of the mounts of a pool show a snapshot in which files were saved. Rockstor can show
// hundreds, so this does not flush the pool.
func (svc *Service) observeVisibleSnapshots(ctx context.Context, pool *pools.Pool, ofPool []mounts.Mount, m *coverage.Machine) error {
	for _, mount := range seq.Filter(ofPool, m.ShowsForeignSnapshot) {
		shown, err := pool.Subvolume(m.Subvolumes[mount.Path].UUID)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		isWritableSnapshot := !shown.ReadOnly && !shown.ParentUUID.IsZero()
		if !isWritableSnapshot || shown.CTransID <= shown.OTransID {
			continue
		}
		files := btrfs.Share{Name: mount.Path, ID: shown.ID, UUID: shown.UUID}
		m.Changed[shown.UUID], err = svc.newerFiles(ctx, pool, files, shown.Generation, shown.UUID)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
