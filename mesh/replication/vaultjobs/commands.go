package vaultjobs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/bandwidth"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/vault/backend"
)

// manifestPatience limits the retries of Add, because upkeep stores the manifest too.
const manifestPatience = 15 * time.Second

// Added is the result of Add.
type Added struct {
	vaultpool.Added
	IsOnSystemDisk bool
	IsUnchecked    bool  // it has moved or shows damage, and counts again after a check
	ManifestErr    error // why the vault does not name this appliance as its writer yet

	IsTakeoverPending bool // the vault still names PreviousOwner as its writer
}

// Add creates a vault, opens an existing one, or changes the location or the credentials of a known one.
func (svc *Service) Add(ctx context.Context, req vaultpool.Request) (Added, error) {
	if req.Location.IsDirectory() {
		if err := checkPersistent(string(req.Location)); err != nil {
			return Added{}, err
		}
	}
	req.CheckName = svc.checkName
	req.CheckNew = svc.checkNewLocation
	req.IsInUse = svc.isInUse
	added, err := svc.Vaults.Add(ctx, req)
	if err != nil {
		return Added{}, err
	}
	result := Added{Added: added, IsOnSystemDisk: added.Created && isOnSystemDisk(req.Location)}
	if req.DryRun {
		return result, nil
	}
	v := added.Vault
	if added.Replaced {
		if err := svc.forgetReplicas(v.Name()); err != nil {
			return Added{}, err
		}
	}
	event.VaultAdded(v.Name(), string(req.Location), added.PreviousOwner).Publish(svc.Log)
	svc.changeCare(v, func(c *care) { *c = care{isActive: c.isActive} })
	defer v.Hold(ctx)()
	if added.Known && !added.Moved { // the same path may lead to another disk
		v.Question()
	}
	v.Probe(ctx)
	result.IsUnchecked = added.Moved || v.IsSuspect()
	// A recovery also works from storage that is full or read-only.
	earlierManifest := v.State().Manifest.File
	result.ManifestErr = svc.saveManifest(backend.LimitPatience(ctx, manifestPatience), v)
	hasNewManifest := result.ManifestErr == nil || v.State().Manifest.File != earlierManifest // only a deletion may have failed
	result.IsTakeoverPending = added.PreviousOwner != "" && !hasNewManifest
	if req.MustExist && !req.Location.IsDirectory() { // a recovery follows
		v.HoldBriefly(ctx)
	}
	if result.ManifestErr == nil && !req.MustExist {
		if _, _, err := v.Protection(ctx); err != nil { // upkeep tries again
			svc.Log.Warn("settings of a bucket not read", "vault", v.Name(), "err", err)
		}
	}
	svc.Vaults.RequestAttention()
	return result, svc.rescan(ctx)
}

// rescan brings the inventory up to date with a change of the vaults.
func (svc *Service) rescan(ctx context.Context) error {
	svc.forgetContents()
	defer svc.Inventory.Expire()
	if _, err := svc.Inventory.Ask(ctx, svc.Me); err != nil {
		return fmt.Errorf("list the copies: %w", err)
	}
	return nil
}

func (svc *Service) checkName(name string) error {
	if svc.IsAppliance(name) {
		return problem.Errorf(problem.CodeNameTaken, "an appliance is called %s. Give the vault another name.", name).Blame(problem.InputName)
	}
	return nil
}

// IsReserved implements the field of vaultpool.Deps. The tasks of a removed vault keep its name, because a recovery would
// mistake them for those of its namesake.
func (svc *Service) IsReserved(name string, vault btrfs.UUID) (bool, error) {
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return false, fmt.Errorf("read tasks: %w", err)
	}
	wroteAnother := func(t state.Task) bool {
		hasName := t.Target == svc.Me && t.TargetPool == model.VaultPool(name)
		return hasName && !t.TargetDisk.IsZero() && t.TargetDisk != vault
	}
	return svc.IsAppliance(name) || slices.ContainsFunc(tasks, wroteAnother), nil
}

// SetLimit limits the total bandwidth to a vault, also for active runs.
func (svc *Service) SetLimit(v *vaultpool.Vault, limit bandwidth.Limit, dry bool) error {
	if err := setting.CheckPlaceLimit(limit); err != nil || dry {
		return err
	}
	if err := v.Update(func(s *vaultpool.State) { s.SetLimit(limit.Normal()) }); err != nil {
		return err
	}
	svc.Log.Info("transfer settings changed", "vault", v.Name(), "limit", input.LimitText(limit))
	svc.Vaults.RequestAttention() // for the manifest
	return nil
}

// Remove makes this appliance forget a vault and its key. The caller has ended the tasks that write to it.
func (svc *Service) Remove(ctx context.Context, name string) error {
	if err := svc.Vaults.Remove(ctx, name); err != nil {
		return err
	}
	event.VaultRemoved(name).Publish(svc.Log)
	return svc.Forget(ctx, name)
}

// Forget deletes what the database still has of a vault that this appliance no longer knows.
func (svc *Service) Forget(ctx context.Context, name string) error {
	if err := svc.forgetReplicas(name); err != nil {
		return err
	}
	return svc.rescan(ctx)
}

// forgetReplicas deletes the database's entries for the replicas in a vault.
func (svc *Service) forgetReplicas(name string) error {
	pool := model.VaultPool(name)
	err := svc.Store.Update(func(tx *state.Tx) error {
		replicas, err := tx.Replicas()
		if err != nil {
			return err
		}
		for _, r := range replicas {
			if r.PoolName != pool {
				continue
			}
			if err := tx.DeleteReplica(r.Source, r.Pool, r.Share); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("forget the replicas in vault %s: %w", name, err)
	}
	return nil
}

// isInUse reports whether a policy or a task that is not archived has a vault as its target, or may have.
func (svc *Service) isInUse(name string) bool {
	place := state.PolicyTarget{Appliance: svc.Me, Pool: model.VaultPool(name)}
	policies, err := state.Read(svc.Store, (*state.Tx).Policies)
	if err != nil || slices.ContainsFunc(policies, func(p state.Policy) bool { return slices.Contains(p.Targets, place) }) {
		return true
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	return err != nil || slices.ContainsFunc(tasks, func(t state.Task) bool {
		return t.Target == place.Appliance && t.TargetPool == place.Pool && t.Phase != task.Archived
	})
}
