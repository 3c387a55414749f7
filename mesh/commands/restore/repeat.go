package restore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
)

// Earlier releases needed one command for each nested subvolume. The first now restores the whole tree, so the
// others succeed if they find their work done.

// FindSubvolume returns the subvolume at a path of a pool, if there is one.
func FindSubvolume(ctx context.Context, pool *pools.Pool, name string) (btrfs.Share, bool, error) {
	share, err := pool.Share(ctx, name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) || errors.Is(err, fs.ErrInvalid) {
		return btrfs.Share{}, false, nil
	}
	return share, err == nil, err
}

// RestoredPart returns the subvolume called name, if it lies inside a restored or promoted share.
func (svc *Service) RestoredPart(ctx context.Context, pool *pools.Pool, name string) (btrfs.Share, bool, error) {
	around, err := shares.Enclosing(ctx, pool, name)
	if err != nil {
		return btrfs.Share{}, false, err
	}
	for _, outer := range around {
		_, isRestored, err := svc.Catalog.In(pool).Restoration(outer)
		if err != nil {
			return btrfs.Share{}, false, fmt.Errorf("read the origin of %s: %w", outer.Name, err)
		}
		if isRestored {
			return FindSubvolume(ctx, pool, name)
		}
	}
	return btrfs.Share{}, false, nil
}

// confirm takes the place of create if the name is that of a RestoredPart. It fails unless that has the requested files.
func (o *Order) confirm(ctx context.Context, dryRun bool) (Built, error) {
	c, err := o.Prepare(ctx)
	if err != nil {
		return Built{}, err
	}
	for _, p := range c.Subvolumes() {
		if p.State != nesting.Found {
			continue
		}
		isEqual, err := o.equals(ctx, path.Join(o.As, p.Path), p.Snapshot, dryRun)
		if err != nil {
			return Built{}, err
		}
		if !isEqual {
			return Built{}, o.shareExists(ctx, o.Pool, o.As)
		}
	}
	return Built{Planned: c}, nil
}

// equals reports whether a comparison shows that a subvolume has the files of a snapshot. A dry run fetches no copy for that.
func (o *Order) equals(ctx context.Context, name string, s model.Snapshot, dryRun bool) (isEqual bool, err error) {
	share, exists, err := FindSubvolume(ctx, o.Pool, name)
	if err != nil || !exists {
		return false, err
	}
	restoration, _, err := o.Catalog.In(o.Pool).Restoration(share)
	if err != nil {
		return false, fmt.Errorf("read the origin of %s: %w", name, err)
	}
	copies := o.Finder.intactCopiesOf(s)
	if len(copies) == 0 || restoration.Of != s.Share {
		return false, nil
	}
	if dryRun && !copies[0].IsAtHand() {
		return false, nil
	}
	err = o.Obtain(ctx, copies, InFull, func(_ StoredCopy, with receive.Received) error {
		changes, err := o.Pool.PlanRevert(ctx, inplace.RevertRequest{Share: share, To: with.UUID, Keep: share.Nested})
		if err != nil {
			return fmt.Errorf("compare %s with snapshot %s: %w", name, s.Name, err)
		}
		isEqual = changes.Restored+changes.Replaced+changes.Removed == 0
		return nil
	})
	return isEqual, err
}
