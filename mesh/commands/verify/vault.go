package verify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/vault/backup"
)

// verifyInVault hashes the source of a replica's newest snapshot against the vault's trees. Unless it is scheduled, it also
// downloads the snapshot. The repair is the next run, which the resulting mark starts.
func (svc *Service) verifyInVault(ctx context.Context, r inventory.Replica, o *operation.Operation, m mode) (*Result, error) {
	result, err := checkUnmodified(r, svc.writerOf(r))
	if err != nil {
		return nil, err
	}
	newest := r.NewestEntry()
	if !newest.IsIntact() {
		return result, knownDamage(r, newest.Snapshot)
	}
	v, err := svc.Vaults.OfPool(r.Pool.Name)
	if err != nil {
		return nil, err
	}
	defer svc.Catalog.InUse.Acquire(newest.Local)()
	var read atomic.Int64
	o.CountWith(read.Load)
	var found backup.Differences
	err = svc.withOriginal(ctx, r, func(pool *pools.Pool, original btrfs.Snapshot) (err error) {
		found, err = v.Compare(ctx, newest.Local, pool, original.UUID, read.Store)
		return err
	})
	if err == nil && (m == testRestore || m == compareDownloaded) {
		err = v.WriteStream(ctx, io.Discard, vaultpool.Download{Snapshot: newest.Local})
	}
	if vaultpool.IsDamage(err) { // the check that this has started marks the snapshots
		return result, problem.Errorf(problem.CodeReplicaDamaged, "%s is damaged: vault %s has lost some of its data.",
			phrase.Replica(r.Address), v.Name()).
			Fact("%s", err).Hint(hint.VaultCheck.For(v.Name()))
	}
	if err != nil {
		return result, svc.explain(r, err)
	}
	all := differencesOf(found)
	if err := errors.Join(svc.markInVault(v, r, found), svc.record(r, all, m == testRestore || m == testDownloaded)); err != nil {
		return result, err
	}
	if len(all) > 0 {
		return result, svc.differences(r, all, false, nil)
	}
	result.Compared = newest.Name
	result.ReadBytes = read.Load()
	return result, nil
}

// withOriginal calls use with the local snapshot of which the newest one of r is a copy.
func (svc *Service) withOriginal(ctx context.Context, r inventory.Replica, use func(*pools.Pool, btrfs.Snapshot) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	for _, t := range tasks {
		if svc.Inventory.Task(t).Route() != r.Route() {
			continue
		}
		pool, leave, err := svc.Pools.Use(ctx, svc.Pools.Of(t.Pool, t.PoolName), cancel)
		if err != nil {
			return err
		}
		defer leave()
		held, err := pool.SnapshotsHeldBy(ctx, t.Name)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(held, func(snap btrfs.Snapshot) bool { return snap.Origin == r.Newest().Snapshot }); i >= 0 {
			defer svc.Catalog.InUse.Acquire(held[i].UUID)()
			return use(pool, held[i])
		}
	}
	return problem.Errorf(problem.CodeNoCommonSnapshot, "this appliance no longer has the snapshot of %s to compare.", phrase.Replica(r.Address))
}

func differencesOf(found backup.Differences) []digest.Difference {
	var all []digest.Difference
	for _, path := range found.Paths {
		all = append(all, digest.Difference{Path: path, What: digest.Content})
	}
	for _, path := range found.Unreadable {
		all = append(all, digest.Difference{Path: path, What: digest.DamagedThere})
	}
	return all
}

func (svc *Service) markInVault(v *vaultpool.Vault, r inventory.Replica, found backup.Differences) error {
	newest := r.NewestEntry()
	mark := model.Damage{Confirmed: found.Count > 0, More: found.Count > len(found.Paths), OnSource: len(found.Unreadable) > 0}
	if !mark.Confirmed && mark.OnSource == newest.Damage.OnSource {
		return nil
	}
	for _, path := range found.Paths {
		mark.Files = append(mark.Files, shell.EscapePath(path))
	}
	return svc.Catalog.In(v.Pool()).Mark(r.Replica, newest.Received, mark)
}
