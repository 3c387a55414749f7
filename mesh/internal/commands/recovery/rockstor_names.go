package recovery

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/stall"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// namespace returns Rockstor's rules for a subvolume with the given name. There are none on other systems, or inside a share.
func (svc *Service) namespace(ctx context.Context, pool *pools.Pool, name string) (rockstor.Namespace, error) {
	if !svc.Rockstor {
		return rockstor.Namespace{}, nil
	}
	for _, dir := range nesting.Parents(name) {
		outer, exists, err := findSubvolume(ctx, pool, dir)
		if err != nil || (exists && !outer.Elsewhere) {
			return rockstor.Namespace{}, err
		}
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

// checkNamespace fails if the new share of o would confuse Rockstor.
func (o *order) checkNamespace(ctx context.Context) error {
	names, err := o.namespace(ctx, o.pool, o.As)
	if err != nil {
		return err
	}
	if holder, isTaken := names.Holder(o.As); isTaken {
		return fail.NameTakenOnRockstor(o.As, holder, freeName(ctx, o.pool, names, o.As))
	}
	isAsBefore := o.task != nil && o.As == o.task.Share && o.isUnparsable(o.As) // Rockstor has lived with that subvolume
	if !names.CanRead(o.As) && !isAsBefore {
		return fail.NameUnreadableOnRockstor(o.As, freeName(ctx, o.pool, names, o.As))
	}
	return nil
}

// CheckTakeBack fails if Rockstor could not cope with the share of a task becoming writable again.
func (svc *Service) CheckTakeBack(ctx context.Context, t state.Task) error {
	if !svc.Rockstor {
		return nil
	}
	pool, leave, err := svc.Pools.Look(ctx, svc.Pools.Of(t.Pool, t.PoolName))
	if err != nil {
		return err
	}
	defer leave()
	outermost, _, _ := strings.Cut(t.Share, "/")
	share, exists, err := findSubvolume(ctx, pool, outermost)
	if err != nil || !exists {
		return err
	}
	return svc.checkThaw(ctx, pool, share)
}

// checkThaw fails if Rockstor has forgotten a read-only share, and has given its name to another.
func (svc *Service) checkThaw(ctx context.Context, pool *pools.Pool, s btrfs.Share) error {
	if !s.ReadOnly || s.MadeFrom.IsZero() {
		return nil
	}
	names, err := svc.namespace(ctx, pool, s.Name)
	if err != nil {
		return err
	}
	if holder, isTaken := names.Holder(s.Name); isTaken {
		return fail.NameLostOnRockstor(s.Name, holder, s.Path, path.Join(pool.Path, freeName(ctx, pool, names, s.Name)))
	}
	return nil
}

// renamedNotices says that a share gets another name for Rockstor's sake, if it does.
func renamedNotices(original, name string) []Notice {
	if name == original {
		return nil
	}
	return []Notice{{Kind: RockstorNeedsName, Names: []string{original, name}}}
}

// standInName returns the name that the share of o gets in a takeover. A data pool has no "@", so @/home becomes @home
// on every system.
func (t *takingOver) standInName(ctx context.Context, o *order) (string, []Notice, error) {
	wanted := o.As
	if rest, isOfSystemDisk := strings.CutPrefix(wanted, systemPrefix); isOfSystemDisk && checkParent(o.pool, wanted) != nil {
		wanted = "@" + strings.ReplaceAll(rest, "/", "-")
	}
	names, err := t.namespace(ctx, o.pool, wanted)
	if err != nil || names.IsZero() {
		return wanted, nil, err
	}
	name := names.Pick(wanted, func(name string) bool {
		if slices.ContainsFunc(t.result.Shares, func(c Change) bool { return c.Share == name && c.Err == nil }) {
			return false
		}
		// As on other systems, the owner decides about a namesake in the same pool.
		return name == wanted || (isUnused(ctx, o.pool, name) && !hasShareCalled(o.finder.shelves, name))
	})
	return name, renamedNotices(wanted, name), nil
}

func hasShareCalled(shelves []*shelf, name string) bool {
	return slices.ContainsFunc(shelves, func(at *shelf) bool { return at.ShareName() == name })
}

// recoveredName returns the name that s has or gets in a pool. It does not avoid the subvolumes in that pool, so a repeated
// recovery finds its earlier work.
func (svc *Service) recoveredName(ctx context.Context, p *recoveryPlan, s *lostShare, pool *pools.Pool) (string, error) {
	if !svc.Rockstor {
		return s.name, nil
	}
	for _, t := range s.tasks {
		if present, err := pool.ShareByUUID(ctx, t.ShareUUID); err == nil {
			return present.Name, nil
		}
	}
	if _, exists, err := findSubvolume(ctx, pool, s.name); err != nil || exists {
		return s.name, err
	}
	for _, outer := range p.shares {
		if s.liesIn(outer) && outer.pool.Name == s.pool.Name {
			return s.nameIn(outer), nil
		}
	}
	names, err := svc.namespace(ctx, pool, s.name)
	if err != nil || names.IsZero() {
		return s.name, err
	}
	others := slices.DeleteFunc(slices.Clone(p.finder.shelves), func(at *shelf) bool { return slices.Contains(s.shelves, at) })
	return names.Pick(s.name, func(name string) bool {
		isPlanned := slices.ContainsFunc(p.shares, func(other *lostShare) bool { return other.localName() == name })
		return !isPlanned && (name == s.name || !hasShareCalled(others, name))
	}), nil
}
