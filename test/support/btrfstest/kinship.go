package btrfstest

import (
	"context"

	"btrmesh/btrfs"
)

// Ancestry is like [btrfs.Pool.Ancestry].
func (f *Fake) Ancestry(context.Context) (btrfs.Ancestry, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	ancestry := btrfs.Ancestry{}
	for _, v := range f.volumes {
		ancestry[v.uuid] = btrfs.Subvolume{ID: v.id, UUID: v.uuid, ParentUUID: v.parent, OTransID: v.created}
	}
	return ancestry, nil
}

// CanBeParent is like [btrfs.Pool.CanBeParent]. The streams of a Fake are correct with any parent.
func (f *Fake) CanBeParent(context.Context, btrfs.UUID, btrfs.UUID, uint64) (bool, error) {
	return true, nil
}
