package btrfstest

import (
	"context"
	"fmt"
	"io/fs"

	"btrmesh/btrfs"
)

// Subvolume describes a subvolume, as [btrfs.Pool.Subvolume] does.
func (f *Fake) Subvolume(uuid btrfs.UUID) (btrfs.Subvolume, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	v := f.volumes[uuid]
	if v == nil {
		return btrfs.Subvolume{}, fmt.Errorf("subvolume %s: %w", uuid, fs.ErrNotExist)
	}
	return v.describe(), nil
}

func (v *volume) describe() btrfs.Subvolume {
	changed := v.generation
	if !v.received.IsZero() && v.readOnly { // as in its send stream
		changed = v.ctransid
	}
	return btrfs.Subvolume{
		ID: v.id, UUID: v.uuid, ParentUUID: v.parent, ReceivedUUID: v.received,
		Generation: v.generation, CTransID: changed, OTransID: v.created, ReadOnly: v.readOnly || v.frozen,
	}
}

// ShareByUUID finds a share, as [btrfs.Pool.ShareByUUID] does.
func (f *Fake) ShareByUUID(ctx context.Context, uuid btrfs.UUID) (btrfs.Share, error) {
	return call(ctx, f, OpShare, func() (btrfs.Share, error) {
		for name, v := range f.shares {
			if v.uuid == uuid {
				return f.shareOf(name, v), nil
			}
		}
		return btrfs.Share{}, fmt.Errorf("subvolume %s: %w", uuid, fs.ErrNotExist)
	})
}
