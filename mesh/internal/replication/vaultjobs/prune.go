package vaultjobs

import (
	"context"

	"btrmesh/internal/shell"
	"btrmesh/internal/vault/repo"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/replication/vaultpool"
	"btrmesh/mesh/internal/support/event"
	"btrmesh/mesh/internal/support/operation"
)

// StartPrune starts to reclaim the space of deleted snapshots. It waits for the runs that are in progress.
func (svc *Service) StartPrune(ctx context.Context, v *vaultpool.Vault, dry bool) (*operation.Handle[repo.PruneResult], error) {
	job := operation.Job{
		Kind: "prune", Subject: v.PoolName(), Description: "the prune of vault " + v.Name(), Options: dry,
		CancelHint: shell.Command("sudo btrmesh vault prune %s --cancel", v.Name()),
	}
	return operation.Start(ctx, svc.Operations, job, func(ctx context.Context, _ *operation.Operation) (repo.PruneResult, error) {
		if _, err := svc.Vaults.Open(ctx, v.View(), true); err != nil {
			return repo.PruneResult{}, err
		}
		result, err := v.Prune(ctx, dry)
		if ctx.Err() == nil && !dry {
			svc.changeCare(v, func(c *care) { c.pruneErr = err })
		}
		if err != nil || dry {
			return result, err
		}
		event.VaultPruned(v.Name(), result.FreedBytes, result.StoredBytes).Publish(svc.Log)
		return result, svc.retryAfterPrune(v)
	})
}

// retryAfterPrune ends the backoff of the tasks that found a vault full.
func (svc *Service) retryAfterPrune(v *vaultpool.Vault) error {
	if !svc.careOf(v).isFull {
		return nil
	}
	tasks, err := svc.runningTasks(v)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if err := svc.Retry(t.Name); err != nil {
			return err
		}
	}
	return nil
}

// Cancel stops the check or the prune of a vault.
func (svc *Service) Cancel(ctx context.Context, v *vaultpool.Vault) (operation.Status, error) {
	running := svc.Operations.Latest(v.PoolName())
	if !running.Running() {
		return operation.Status{}, control.Errorf(control.CodeNotRunning, "vault %s is not being checked or pruned.", v.Name())
	}
	running.Cancel()
	_ = running.Wait(ctx) // the status has the error
	return running.Status(), context.Cause(ctx)
}
