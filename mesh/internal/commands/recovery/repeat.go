package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/pools"
)

// Earlier releases needed one command for each nested subvolume. The first now restores the whole tree, so the
// others succeed if they find their work done.

// findSubvolume returns the subvolume at a path of a pool, if there is one.
func findSubvolume(ctx context.Context, pool *pools.Pool, name string) (btrfs.Share, bool, error) {
	share, err := pool.Share(ctx, name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) || errors.Is(err, fs.ErrInvalid) {
		return btrfs.Share{}, false, nil
	}
	return share, err == nil, err
}

// restoredPart returns the subvolume called name, if it lies inside a restored or promoted share.
func (svc *Service) restoredPart(ctx context.Context, pool *pools.Pool, name string) (btrfs.Share, bool, error) {
	for _, dir := range nesting.Parents(name) {
		outer, exists, err := findSubvolume(ctx, pool, dir)
		if err != nil {
			return btrfs.Share{}, false, err
		}
		if !exists {
			continue
		}
		_, isRestored, err := svc.Catalog.In(pool).Restoration(outer)
		if err != nil {
			return btrfs.Share{}, false, fmt.Errorf("read the origin of %s: %w", dir, err)
		}
		if isRestored {
			return findSubvolume(ctx, pool, name)
		}
	}
	return btrfs.Share{}, false, nil
}

// confirm takes the place of create if the name is that of a restoredPart. It fails unless that has the requested files.
func (o *order) confirm(ctx context.Context, dryRun bool) (built, error) {
	c, err := o.plan(ctx)
	if err != nil {
		return built{}, err
	}
	for _, p := range c.subvolumes() {
		if p.State != nesting.Found {
			continue
		}
		isEqual, err := o.equals(ctx, path.Join(o.As, p.Path), p.Snapshot, dryRun)
		if err != nil {
			return built{}, err
		}
		if !isEqual {
			return built{}, o.shareExists(ctx, o.pool, o.As)
		}
	}
	return built{planned: c}, nil
}

// equals reports whether a comparison shows that a subvolume has the files of a snapshot. A dry run fetches no copy for that.
func (o *order) equals(ctx context.Context, name string, s model.Snapshot, dryRun bool) (isEqual bool, err error) {
	share, exists, err := findSubvolume(ctx, o.pool, name)
	if err != nil || !exists {
		return false, err
	}
	restoration, _, err := o.Catalog.In(o.pool).Restoration(share)
	if err != nil {
		return false, fmt.Errorf("read the origin of %s: %w", name, err)
	}
	copies := o.finder.intactCopiesOf(s)
	if len(copies) == 0 || restoration.Of != s.Share {
		return false, nil
	}
	if dryRun && !copies[0].isAtHand() {
		return false, nil
	}
	err = o.obtain(ctx, copies, inFull, func(_ storedCopy, with receive.Received) error {
		changes, err := o.pool.PlanRevert(ctx, btrfs.RevertRequest{Share: share, To: with.UUID, Keep: share.Nested})
		if err != nil {
			return fmt.Errorf("compare %s with snapshot %s: %w", name, s.Name, err)
		}
		isEqual = changes.Restored+changes.Replaced+changes.Removed == 0
		return nil
	})
	return isEqual, err
}

// confirmPromoted fails unless a promoted replica has become the restoredPart called as.
func (svc *Service) confirmPromoted(ctx context.Context, r inventory.Replica, as string) (Restored, error) {
	pool, leave, err := svc.Pools.Look(ctx, r.Pool)
	if err != nil {
		return Restored{}, err
	}
	defer leave()
	share, exists, err := svc.restoredPart(ctx, pool, as)
	if err != nil {
		return Restored{}, err
	}
	history := r.History()
	i := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Origin == r.Promoted.Snapshot })
	if !exists || share.UUID != r.Promoted.UUID || i < 0 {
		return Restored{}, alreadyPromoted(r, *r.Promoted)
	}
	return Restored{Snapshot: history[i], Pool: r.Pool}, nil
}
