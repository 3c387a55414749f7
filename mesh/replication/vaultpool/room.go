package vaultpool

import (
	"context"
	"errors"
	"sync/atomic"

	"btrmesh/btrfs"
	"btrmesh/vault/backend"
	"btrmesh/vault/backup"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/s3"
)

// FreeForData returns the bytes that the vault could take when it was last measured, or nil if that is unknown, as in a bucket.
func (v *Vault) FreeForData() *int64 {
	status := v.Status()
	switch {
	case status.Problem != nil || status.Space.Total == 0:
		return nil
	case v.State().Location.IsDirectory(), v.State().Location.Kind() == OnSSHServer:
		return status.Space.lessReserve()
	}
	return &status.Space.Free
}

// FreeForDataAt is like FreeForData for a new vault on the disk at path.
func FreeForDataAt(path string) (*int64, error) {
	free, total, err := backend.SpaceAt(path)
	if err != nil || total == 0 {
		return nil, err
	}
	return Space{Free: free, Total: total}.lessReserve(), nil
}

func (s Space) lessReserve() *int64 { return new(max(s.Free-repo.ReserveBytes(s.Total), 0)) }

// Room says how many bytes a full vault can take after PruneAll.
type Room struct {
	Bytes int64 // without a deletion; negative if the vault lacks its reserve
	// Freed has, by local UUID, the bytes that deleting a snapshot adds once the earlier ones of its history are gone.
	Freed map[btrfs.UUID]int64
}

// MeasureRoom measures a vault that is full. Each history lists the local UUIDs of snapshots that may be deleted, oldest first.
// It fails if a prune would be refused.
func (v *Vault) MeasureRoom(ctx context.Context, histories [][]btrfs.UUID) (Room, error) {
	unused, err := v.prune(ctx, true, 0)
	if err != nil {
		return Room{}, err
	}
	if err := v.measureSpace(ctx); err != nil {
		return Room{}, err
	}
	files := make([][]format.ID, len(histories))
	locals := map[format.ID]btrfs.UUID{}
	for i, history := range histories {
		for _, local := range history {
			s, err := v.presentSnapshot(local)
			if err != nil {
				return Room{}, err
			}
			for _, file := range s.files() {
				files[i] = append(files[i], file)
				locals[file] = local
			}
		}
	}
	space := v.Status().Space // zero in a bucket
	room := Room{Bytes: space.Free + unused.FreedBytes - repo.ReserveBytes(space.Total), Freed: map[btrfs.UUID]int64{}}
	err = v.read(ctx, func(ctx context.Context, r *repo.Reader) error {
		exclusive, err := r.Exclusive(ctx, files)
		for file, bytes := range exclusive {
			room.Freed[locals[file]] += bytes
		}
		return err
	})
	return room, err
}

// Estimate returns the bytes that an upload would add; see backup.Estimate.
func (v *Vault) Estimate(ctx context.Context, u Upload) (bytes int64, err error) {
	req, _ := requestFor(u, v.history(u.Subject.Share))
	source, err := u.Pool.OpenSource(ctx, u.Snapshot, u.Parent)
	if err != nil {
		return 0, err
	}
	req.Source = source
	err = v.read(ctx, func(ctx context.Context, r *repo.Reader) (err error) {
		bytes, err = backup.Estimate(ctx, r, req)
		return err
	})
	return bytes, errors.Join(err, source.Close())
}

// Apportion returns the stored bytes that each snapshot needs and no earlier one in the list does, by local UUID.
func (v *Vault) Apportion(ctx context.Context, locals []btrfs.UUID, progress *atomic.Int64) (map[btrfs.UUID]uint64, error) {
	trees := make([]format.ID, len(locals))
	for i, local := range locals {
		s, err := v.presentSnapshot(local)
		if err != nil {
			return nil, err
		}
		trees[i] = s.Tree
	}
	bytes := map[btrfs.UUID]uint64{}
	err := v.read(ctx, func(ctx context.Context, r *repo.Reader) error {
		sizes, err := r.Apportion(ctx, trees, progress)
		for i, size := range sizes {
			bytes[locals[i]] = uint64(size)
		}
		return err
	})
	return bytes, err
}

// PruneAll is like Prune, but leaves no unused data in packs that are mostly in use.
func (v *Vault) PruneAll(ctx context.Context) (repo.PruneResult, error) {
	return v.prune(ctx, false, 0)
}

// KeepsDeletedFiles reports whether a deletion may free no space until later, as at a friend's or in a bucket with versions.
func (v *Vault) KeepsDeletedFiles(ctx context.Context) (bool, error) {
	if v.State().Location.Kind() == AtFriend {
		return true, nil
	}
	protection, isBucket, err := v.Protection(ctx)
	return isBucket && protection.Versioning != s3.VersioningOff, err
}
