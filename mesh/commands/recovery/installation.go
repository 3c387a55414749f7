package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/ondisk"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// Installation gathers the signs that this appliance is due for a recovery. It also reads the pools that an earlier
// installation last used, and writes nothing.
func (svc *Service) Installation(ctx context.Context) (ondisk.Installation, error) {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return ondisk.Installation{}, err
	}
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return ondisk.Installation{}, fmt.Errorf("read appliance: %w", err)
	}
	here := ondisk.Installation{Name: svc.Name(), HasLostPlace: slices.ContainsFunc(me.FormerPlaces, svc.isLostVault), IsEmpty: true}
	for _, v := range svc.Pools.List() {
		if _, isReplaced := svc.replacementOf(ctx, v); !isReplaced && !v.Usable(false) {
			continue
		}
		inPool, err := svc.installationIn(ctx, v, table.Tasks)
		if err != nil {
			return ondisk.Installation{}, fmt.Errorf("read pool %s: %w", v.Name, err)
		}
		here.Shares = append(here.Shares, inPool.Shares...)
		here.HasLostPlace = here.HasLostPlace || inPool.HasLostPlace
		isSystem := v.Path == "/" // it has files from the start
		here.IsEmpty = here.IsEmpty && (inPool.IsEmpty || isSystem)
	}
	for _, t := range table.Tasks {
		if record := table.Of(t); !record.Home.IsZero() { // the vault of a stand-in's share still belongs to its home
			here.Shares = slices.DeleteFunc(here.Shares, func(id btrfs.UUID) bool { return id == record.ID })
		}
	}
	return here, nil
}

func (svc *Service) isLostVault(p state.FormerPlace) bool {
	name, isVault := model.VaultOf(p.Pool)
	return isVault && svc.VaultJobs.Vaults.Named(name) == nil
}

// installationIn is Installation for one pool.
func (svc *Service) installationIn(ctx context.Context, v pools.View, tasks []state.Task) (ondisk.Installation, error) {
	pool, leave, err := svc.lookAt(ctx, v)
	if err != nil {
		return ondisk.Installation{}, err
	}
	defer leave()
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return ondisk.Installation{}, err
	}
	all, err := pool.Shares.Shares(ctx)
	if err != nil {
		return ondisk.Installation{}, err
	}
	found := ondisk.Installation{HasLostPlace: hasUnknownHolder(snapshots, tasks), IsEmpty: true}
	for _, share := range all {
		id, err := svc.Catalog.In(pool).ShareID(ctx, share.UUID)
		if err != nil {
			return ondisk.Installation{}, fmt.Errorf("identify %s: %w", share.Name, err)
		}
		found.Shares = append(found.Shares, cmp.Or(id, share.UUID))
		if !found.IsEmpty {
			continue
		}
		hasFiles, err := shares.HasFiles(ctx, pool, share)
		if err != nil {
			return ondisk.Installation{}, err
		}
		found.IsEmpty = !hasFiles
	}
	return found, nil
}

// hasUnknownHolder reports whether a task of an earlier installation holds a snapshot. Every release records that in the pool.
func hasUnknownHolder(snapshots []btrfs.Snapshot, tasks []state.Task) bool {
	isKnown := map[string]bool{}
	for _, t := range tasks {
		isKnown[t.Name] = true
		isKnown[catalog.BacklogHolder(t.Name)] = true
	}
	isUnknown := func(holder string) bool {
		isTemporary := strings.HasPrefix(holder, ".") // see pools.DryTask
		return !isKnown[holder] && !isTemporary
	}
	return slices.ContainsFunc(snapshots, func(s btrfs.Snapshot) bool { return slices.ContainsFunc(s.Tasks, isUnknown) })
}
