package space

import (
	"context"
	"errors"
	"fmt"

	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// Purge removes the policies, tasks and grants of this appliance, and then .btrmesh from each usable pool. It
// changes no share. It changes nothing if the plan has an obstacle. Repeating it completes an interrupted purge.
func (svc *Service) Purge(ctx context.Context, dry bool) (Purge, error) {
	plan, err := svc.planPurge(ctx)
	if err != nil || dry {
		return plan, err
	}
	if plan.Obstacle != nil {
		return Purge{}, plan.Obstacle
	}
	for _, name := range plan.Policies {
		const keepTasks = true // they are archived below, whatever their phase
		if _, err := svc.Policies.Remove(ctx, name, keepTasks, false); err != nil {
			return Purge{}, fmt.Errorf("remove policy %s: %w", name, err)
		}
	}
	if err := svc.Store.Update(svc.stopReplication); err != nil {
		return Purge{}, fmt.Errorf("archive tasks and withdraw grants: %w", err)
	}
	svc.Runs.CancelWhere(func(state.Run) bool { return true }, runs.ErrCancelled)
	svc.WakeUp()
	defer svc.Inventory.Expire()
	var failures []error
	for _, pool := range plan.Pools {
		if err := svc.erase(ctx, pool.view); err != nil {
			failures = append(failures, fmt.Errorf("pool %s: %w", pool.Name, err))
		}
	}
	return plan, errors.Join(failures...)
}

// stopReplication archives all tasks and deletes all grants, so that nothing writes to a pool again.
func (svc *Service) stopReplication(tx *state.Tx) error {
	if err := tasks.ArchiveAll(tx, svc.Now()); err != nil {
		return err
	}
	grants, err := tx.Grants()
	if err != nil {
		return err
	}
	for _, g := range grants {
		if err := tx.DeleteGrant(g.Peer, g.Pool); err != nil {
			return err
		}
	}
	return nil
}

// erase deletes the data in a pool and what the database says about it.
func (svc *Service) erase(ctx context.Context, view pools.View) error {
	if err := svc.Pools.Retire(ctx, view, func(disk *pools.Pool) error { return svc.Catalog.In(disk).Purge(ctx) }); err != nil {
		return err
	}
	svc.Log.Info("pool purged", "pool", view.Name)
	return svc.Store.Update(func(tx *state.Tx) error {
		replicas, err := tx.Replicas()
		if err != nil {
			return err
		}
		for _, r := range replicas {
			if r.Pool != view.UUID {
				continue
			}
			if err := tx.DeleteReplica(r.Source, r.Pool, r.Share); err != nil {
				return err
			}
		}
		return tx.DeleteSpaceHistory(view.UUID)
	})
}
