package restore

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
)

// Namespace returns Rockstor's rules for a subvolume with the given name. There are none on other systems, or inside a share.
func (svc *Service) Namespace(ctx context.Context, pool *pools.Pool, name string) (rockstor.Namespace, error) {
	if !svc.Rockstor {
		return rockstor.Namespace{}, nil
	}
	around, err := shares.Enclosing(ctx, pool, name)
	if err != nil || slices.ContainsFunc(around, func(outer btrfs.Share) bool { return !outer.Elsewhere }) {
		return rockstor.Namespace{}, err
	}
	dir, err := pool.RealPath()
	if err != nil {
		return rockstor.Namespace{}, fmt.Errorf("locate pool %s: %w", pool.Name, err)
	}
	table, err := mounts.Read()
	if err != nil {
		return rockstor.Namespace{}, err
	}
	return rockstor.NamespaceOf(table, table.Locate(dir), func(other string) []string {
		// The mounts still tell the shares of a pool that hangs.
		names, _ := stall.Try(svc.Pools.Mounts.At(other), func() []string { return rockstor.Subvolumes(table, other) })
		return names
	}), nil
}

// CheckNamespace fails if the new share of o would confuse Rockstor.
func (o *Order) CheckNamespace(ctx context.Context) error {
	names, err := o.Namespace(ctx, o.Pool, o.As)
	if err != nil {
		return err
	}
	if holder, isTaken := names.Holder(o.As); isTaken {
		return fail.NameTakenOnRockstor(o.As, holder, FreeName(ctx, o.Pool, names, o.As))
	}
	isAsBefore := o.Task != nil && o.As == o.Task.Share && o.isUnparsable(o.As) // Rockstor has lived with that subvolume
	if !names.CanRead(o.As) && !isAsBefore {
		return fail.NameUnreadableOnRockstor(o.As, FreeName(ctx, o.Pool, names, o.As))
	}
	return nil
}

// RenamedNotices says that a share gets another name for Rockstor's sake, if it does.
func RenamedNotices(original, name string) []finding.Notice {
	if name == original {
		return nil
	}
	return []finding.Notice{{Finding: finding.RockstorNeedsName{Original: original, Name: name}}}
}

// HasShareCalled reports whether one of some replicas copies a share with the given name.
func HasShareCalled(shelves []*Shelf, name string) bool {
	return slices.ContainsFunc(shelves, func(at *Shelf) bool { return at.ShareName() == name })
}
