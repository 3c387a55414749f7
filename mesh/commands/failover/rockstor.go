package failover

import (
	"context"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// staysWritable reports whether a share that may have no task yet would stay writable after a handover.
func (svc *Service) staysWritable(ctx context.Context, s *sharetree.Share) (bool, error) {
	pool, leave, err := svc.Pools.Look(ctx, svc.Pools.Of(s.Pool, s.PoolName))
	if err != nil {
		return false, err
	}
	defer leave()
	share, _, err := restore.FindSubvolume(ctx, pool, s.Name)
	return share.StaysWritable(), err
}

// checkTakeBack fails if Rockstor could not cope with the share of a task becoming writable again.
func (svc *Service) checkTakeBack(ctx context.Context, t state.Task) error {
	if !svc.Rockstor {
		return nil
	}
	pool, leave, err := svc.Pools.Look(ctx, svc.Pools.Of(t.Pool, t.PoolName))
	if err != nil {
		return err
	}
	defer leave()
	around, err := shares.Enclosing(ctx, pool, t.Share)
	if err != nil {
		return err
	}
	if len(around) > 0 {
		return svc.checkThaw(ctx, pool, around[0])
	}
	share, exists, err := restore.FindSubvolume(ctx, pool, t.Share)
	if err != nil || !exists {
		return err
	}
	return svc.checkThaw(ctx, pool, share)
}

// checkThaw fails if Rockstor has forgotten a share that 1.3.0 made read-only, and has given its name to another.
func (svc *Service) checkThaw(ctx context.Context, pool *pools.Pool, s btrfs.Share) error {
	if !s.ReadOnly || s.MadeFrom.IsZero() {
		return nil
	}
	names, err := svc.Restores.Namespace(ctx, pool, s.Name)
	if err != nil {
		return err
	}
	if holder, isTaken := names.Holder(s.Name); isTaken {
		return fail.NameLostOnRockstor(s.Name, holder, s.Path, path.Join(pool.Path, restore.FreeName(ctx, pool, names, s.Name)))
	}
	return nil
}

// standInName returns the name that the share of o gets in a takeover. A data pool has no "@", so @/home becomes @home
// on every system. The top of a pool becomes an ordinary share, because this pool has a top of its own.
func (t *takingOver) standInName(ctx context.Context, o *restore.Order) (string, []finding.Notice, error) {
	wanted := o.As
	if wanted == btrfs.TopName {
		wanted = "top-of-" + t.req.Source.Name
	}
	if rest, isOfSystemDisk := strings.CutPrefix(wanted, restore.SystemPrefix); isOfSystemDisk && restore.CheckParent(o.Pool, wanted) != nil {
		wanted = "@" + strings.ReplaceAll(rest, "/", "-")
	}
	names, err := t.Restores.Namespace(ctx, o.Pool, wanted)
	if err != nil || names.IsZero() {
		return wanted, nil, err
	}
	name := names.Pick(wanted, func(name string) bool {
		if slices.ContainsFunc(t.result.Shares, func(c revert.Change) bool { return c.Share == name && c.Err == nil }) {
			return false
		}
		// As on other systems, the owner decides about a namesake in the same pool.
		return name == wanted || (restore.IsUnused(ctx, o.Pool, name) && !restore.HasShareCalled(o.Finder.Shelves, name))
	})
	return name, restore.RenamedNotices(wanted, name), nil
}
