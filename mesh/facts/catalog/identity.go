package catalog

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// Find returns the subvolume that the share of t has now; see shares.Pool.Find.
func (p *Pool) Find(ctx context.Context, t state.Task) (shares.Found, error) {
	return shares.Pool{Disk: p.disk, Store: p.catalog.Store, Origins: p}.Find(ctx, t)
}

// ShareID returns the ID that the pool has for a subvolume, or zero. A copy that was restored beside its original has none.
func (p *Pool) ShareID(ctx context.Context, subvolume btrfs.UUID) (btrfs.UUID, error) {
	r, err := p.readWithoutPins()
	if err != nil {
		return btrfs.UUID{}, err
	}
	taken, err := p.disk.SnapshotsOf(ctx, subvolume)
	if err != nil {
		return btrfs.UUID{}, err
	}
	if len(taken) > 0 {
		return r.sourceEntry(taken[len(taken)-1]).ShareID(), nil
	}
	if restored, _ := r.stored.restorationOf(subvolume); restored.Promoted {
		return restored.ShareID(), nil
	}
	return btrfs.UUID{}, nil
}
