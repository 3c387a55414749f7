package vaultjobs

import (
	"cmp"
	"context"
	"errors"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/stream/wire"
	"btrmesh/vault/backend"
	"btrmesh/vault/repo"
)

// StartPrune starts to reclaim the space of deleted snapshots. It waits for the runs that are in progress.
func (svc *Service) StartPrune(ctx context.Context, v *vaultpool.Vault, dry bool) (*operation.Handle[repo.PruneResult], error) {
	job := operation.Job{
		Kind: "prune", Subject: v.PoolName(), Description: "the prune of vault " + v.Name(), Options: dry,
		CancelHint: hint.VaultPrune.For(v.Name()).Switch("--cancel"),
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
		return operation.Status{}, problem.Errorf(problem.CodeNotRunning, "vault %s is not being checked or pruned.", v.Name())
	}
	running.Cancel()
	_ = running.Wait(ctx) // the status has the error
	return running.Status(), context.Cause(ctx)
}

// storeOrReclaim stores a snapshot. If expired snapshots or the leftovers of failed runs fill the vault, it prunes them
// and tries once more. Unless thin is nil, it may delete further snapshots for that.
func (s *Session) storeOrReclaim(
	ctx context.Context, u vaultpool.Upload, permit func(context.Context) *wire.Thinning,
) (receive.Received, error) {
	got, err := s.vault.Store(ctx, u)
	added := u.Meter.Progress().AddedBytes
	if err == nil {
		s.setFilledWith(0)
	}
	if !errors.Is(err, backend.ErrFull) {
		return got, err
	}
	if thin := permit(ctx); thin != nil {
		if stored, madeRoom, err := s.thinAndStore(ctx, u, *thin); madeRoom || err != nil {
			return stored, err
		}
	}
	if !s.makeRoom(ctx, u.Subject.CTransID, added) {
		return got, cmp.Or(context.Cause(ctx), err)
	}
	return s.vault.Store(ctx, u)
}

// makeRoom reports whether it has freed enough of a full vault for another attempt. It logs its own failures, because the
// run reports that the vault is full.
func (s *Session) makeRoom(ctx context.Context, transaction uint64, addedBytes int64) bool {
	hasDeleted, err := s.applyRetention(ctx) // the owner may have lowered it, and only a run applies it
	if hasDeleted {
		s.setFilledWith(0)
	}
	if err != nil {
		s.svc.Log.Warn("retention not applied to a full vault", "vault", s.vault.Name(), "err", err)
		return false
	}
	if !s.mayReclaim(transaction) {
		return false
	}
	madeRoom, err := s.reclaim(ctx, addedBytes)
	if err != nil {
		s.svc.Log.Warn("full vault not pruned", "vault", s.vault.Name(), "err", err)
		return false
	}
	s.setFilledWith(transaction)
	return madeRoom
}

// mayReclaim keeps a share that does not fit from being uploaded and pruned over and over. Its leftovers also let
// the run resume once the vault has more room.
func (s *Session) mayReclaim(transaction uint64) bool {
	if transaction <= s.filledWith() {
		return false
	}
	switch state := s.vault.State(); state.Location.Kind() {
	case vaultpool.InDirectory:
		return true
	case vaultpool.AtFriend: // deleted files still count against the quota
		return s.svc.Now().Sub(state.PrunedAt).Abs() >= maxPruneDelay
	default:
		return s.svc.Now().Sub(s.svc.careOf(s.vault).reclaimedAt).Abs() >= pruneInterval
	}
}

// reclaim prunes the vault if that frees more than the bytes which this run has added.
func (s *Session) reclaim(ctx context.Context, addedBytes int64) (madeRoom bool, err error) {
	estimate, err := s.vault.Prune(ctx, true)
	if err != nil || estimate.FreedBytes <= addedBytes {
		return false, err
	}
	result, err := s.vault.Prune(ctx, false)
	if err != nil {
		return false, err
	}
	s.svc.changeCare(s.vault, func(c *care) { c.reclaimedAt = s.svc.Now() })
	event.VaultPruned(s.vault.Name(), result.FreedBytes, result.StoredBytes).Publish(s.svc.Log)
	return true, nil
}

func (s *Session) filledWith() uint64 {
	s.svc.mu.Lock()
	defer s.svc.mu.Unlock()
	return s.svc.filledWith[s.task.Name]
}

func (s *Session) setFilledWith(transaction uint64) {
	s.svc.mu.Lock()
	defer s.svc.mu.Unlock()
	s.svc.filledWith[s.task.Name] = transaction
}
