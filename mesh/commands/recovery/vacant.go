package recovery

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
)

// A new system may have an empty share under the name of a lost one, such as a mounted home. That subvolume is
// vacant: it stays, and gets the lost share's state as in a rollback.

// awaitsContent reports whether the subvolume with the name of s is vacant, or half filled by an interrupted recovery.
func (svc *Service) awaitsContent(ctx context.Context, pool *pools.Pool, s *lostShare, named btrfs.Share) (bool, error) {
	if s.present.IsZero() {
		return revert.IsEmpty(ctx, pool, named)
	}
	reversions, err := svc.Catalog.In(pool).Reversions()
	if err != nil {
		return false, err
	}
	isBound := slices.ContainsFunc(s.tasks, func(t recoveredTask) bool { return (t.Recovering || t.isUsurped()) && t.ShareUUID == named.UUID })
	isOriginal := slices.ContainsFunc(s.history, func(snap model.Snapshot) bool { return snap.Share == named.UUID })
	if !isBound || isOriginal {
		return false, nil
	}
	if _, isPending := reversions.Pending(named.UUID); isPending {
		return true, nil
	}
	_, isFilled := reversions.Last(named.UUID)
	_, isRestored, err := svc.Catalog.In(pool).Restoration(named)
	if err != nil || isFilled || isRestored {
		return false, err
	}
	return revert.IsEmpty(ctx, pool, named)
}

// isUsurped reports whether t was added for another share of the same name, before its replica was passed to this appliance.
func (t recoveredTask) isUsurped() bool {
	return !t.Recovering && t.shelf != nil && t.shelf.Copy.Inherited && shares.Lineage(t.Task) != t.shelf.Lineage
}

// hasNoFiles reports whether every snapshot of a replica is empty, as are those of a vacant share.
func hasNoFiles(ctx context.Context, pool *pools.Pool, r inventory.Replica) (bool, error) {
	for _, e := range r.Entries {
		isEmpty, err := revert.IsEmpty(ctx, pool, btrfs.Share{UUID: e.Local, Name: r.Address})
		if err != nil || !isEmpty {
			return false, err
		}
	}
	return true, nil
}
