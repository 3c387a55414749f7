package repo

import (
	"context"
	"errors"
	"fmt"

	"btrmesh/vault/backend"
)

const (
	minReserve = 256 << 10
	maxReserve = 2*packSize + 8<<20 // room to repack, and to rewrite index files
	lowSpace   = 512 << 20
)

// reserveSize returns the space to hold back for Prune. A small repository on a roomy disk gets a small reserve,
// which is enough to delete whole packs if something else fills the disk.
func reserveSize(stored, free, total int64) int64 {
	const storedShare, diskShare = 256, 8
	size := minReserve + stored/storedShare/minReserve*minReserve
	if free < lowSpace {
		size = maxReserve
	}
	return min(size, maxReserve, total/diskShare)
}

// growReserve fails with backend.ErrFull if new data would take the space that Prune needs.
func (r *Repository) growReserve(ctx context.Context) error {
	disk, ok := r.store.(backend.Disk)
	if !ok {
		return nil
	}
	free, total, err := disk.Space(ctx)
	if err != nil {
		return fmt.Errorf("measure free space: %w", err)
	}
	v := r.index.acquire()
	defer v.release()
	var stored int64 // counts a pack twice if two index files list it, but needs no table
	for _, s := range v.segments {
		for i := range s.packs {
			stored += s.packs[i].size
		}
	}
	if err := disk.Reserve(ctx, reserveSize(stored, free, total)); err != nil {
		return fmt.Errorf("reserve space for pruning: %w", err)
	}
	return nil
}

// shrinkReserve leaves only the room to rewrite index files.
func (r *Repository) shrinkReserve(ctx context.Context) error {
	const blockSlack, diskShare = 64 << 10, 64
	disk, ok := r.store.(backend.Disk)
	if !ok {
		return nil
	}
	_, total, err := disk.Space(ctx)
	if err != nil {
		return fmt.Errorf("measure free space: %w", err)
	}
	v := r.index.acquire()
	defer v.release()
	var largest int64
	for _, size := range v.files() {
		largest = max(largest, size)
	}
	if err := disk.Release(ctx); err != nil {
		return fmt.Errorf("release the reserve: %w", err)
	}
	if err := disk.Reserve(ctx, 2*largest+min(blockSlack, total/diskShare)); err != nil {
		return fmt.Errorf("reserve space for the index: %w", err)
	}
	return nil
}

// spendingReserve is a backend that gives up the reserve when a file does not fit.
type spendingReserve struct {
	backend.Backend
}

func (s spendingReserve) Save(ctx context.Context, h backend.Handle, content []byte) error {
	err := s.Backend.Save(ctx, h, content)
	disk, ok := s.Backend.(backend.Disk)
	if !ok || !errors.Is(err, backend.ErrFull) {
		return err
	}
	if err := disk.Release(ctx); err != nil {
		return fmt.Errorf("release the reserve: %w", err)
	}
	return s.Backend.Save(ctx, h, content)
}
