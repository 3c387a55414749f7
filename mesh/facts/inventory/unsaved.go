package inventory

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/coverage"
)

// unsavedCheck caches a result of unsavedFiles.
type unsavedCheck struct {
	generation uint64
	sum        uint64
}

// baseline returns the subvolume whose creation divides the files that have a copy from newer ones.
type baseline func() (btrfs.Subvolume, error)

// since returns the baseline of a subvolume for which another has taken over, or its own newest snapshot if that is later.
func since(ctx context.Context, pool *pools.Pool, old, successor btrfs.UUID) baseline {
	return func() (btrfs.Subvolume, error) {
		made, err := pool.Subvolume(successor)
		if err != nil {
			return btrfs.Subvolume{}, err
		}
		return newestSnapshotAfter(ctx, pool, old, made)
	}
}

// newestSnapshotAfter returns the newest snapshot of a share, or last if that was made later.
func newestSnapshotAfter(ctx context.Context, pool *pools.Pool, share btrfs.UUID, last btrfs.Subvolume) (btrfs.Subvolume, error) {
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return btrfs.Subvolume{}, err
	}
	for _, s := range slices.Backward(snapshots) {
		if s.ShareUUID == share && s.OTransID > last.OTransID {
			if last, err = pool.Subvolume(s.UUID); err != nil {
				return btrfs.Subvolume{}, err
			}
		}
	}
	return last, nil
}

// unsavedFiles returns the checksum of the files in a subvolume that are newer than its baseline.
func (svc *Service) unsavedFiles(ctx context.Context, pool *pools.Pool, old btrfs.Share, saved baseline) (uint64, error) {
	generation, err := pool.Generation(ctx, old)
	if err != nil {
		return 0, err
	}
	return svc.newerFiles(ctx, pool, old, generation, saved)
}

// newerFiles is like unsavedFiles for a subvolume whose generation is known.
func (svc *Service) newerFiles(ctx context.Context, pool *pools.Pool, old btrfs.Share, generation uint64, saved baseline) (uint64, error) {
	svc.mu.Lock()
	check := svc.replaced[old.UUID]
	svc.mu.Unlock()
	if check.generation == generation {
		return check.sum, nil
	}
	than, err := saved()
	if err != nil {
		return 0, err
	}
	sum, err := pool.NewerFiles(ctx, old, than)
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
		m.Changed[shown.UUID], err = svc.newerFiles(ctx, pool, files, shown.Generation, since(ctx, pool, shown.UUID, shown.UUID))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
