package vaultjobs

import (
	"context"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
)

// Question makes the next run of a task ask its vault, if it has one, even if the share is unchanged. It does no I/O.
func (svc *Service) Question(t state.Task) {
	for _, v := range svc.Vaults.All() {
		if svc.writesTo(t, v) {
			v.Question()
			svc.changeCare(v, func(c *care) { // the owner may have removed the cause of a failure
				c.hasTriedCheck = false
				c.failedAt = time.Time{}
			})
		}
	}
}

// RetryOutages asks the vaults of tasks again if they cannot be used, because the scheduler starts no run into those.
func (svc *Service) RetryOutages(ctx context.Context, tasks ...state.Task) {
	var all sync.WaitGroup
	for _, v := range svc.Vaults.All() {
		if slices.ContainsFunc(tasks, func(t state.Task) bool { return svc.writesTo(t, v) }) {
			all.Go(func() { v.RetryOutage(ctx) })
		}
	}
	all.Wait()
}

// Outage returns why the vault of t cannot be used. It returns nil if t has no vault, or if no probe has answered the
// last Question yet. It does no I/O.
func (svc *Service) Outage(t state.Task) error {
	for _, v := range svc.Vaults.All() {
		if svc.writesTo(t, v) {
			return v.Outage()
		}
	}
	return nil
}

// consult brings the local record up to date before a run that was requested. A scheduled run causes no request here.
func (svc *Service) consult(ctx context.Context, t state.Task) error {
	name, _ := model.VaultOf(t.TargetPool)
	v := svc.Vaults.Named(name)
	if v == nil || t.RunRequested.IsZero() {
		return nil
	}
	if err := v.AwaitAnswer(ctx); err != nil {
		return err
	}
	isInDoubt := v.IsSuspect() || v.AwaitsFirstCheck()
	if !isInDoubt || !v.View().IsOpen() || svc.careOf(v).hasTriedCheck {
		return nil
	}
	if err := svc.awaitCheck(ctx, v, CheckRequest{}); err != nil { // new data can still be stored
		svc.Log.Warn("vault not checked before a run", "vault", v.Name(), "err", err)
	}
	return context.Cause(ctx)
}

func (svc *Service) awaitCheck(ctx context.Context, v *vaultpool.Vault, req CheckRequest) error {
	checking, err := svc.StartCheck(operation.Automatically(ctx), v, req)
	if err != nil {
		return err
	}
	return checking.Wait(ctx)
}

// checkTrusted fails if a requested run would call a share up to date in a vault that may have lost it.
func (s *Session) checkTrusted() error {
	if s.task.RunRequested.IsZero() {
		return nil
	}
	return checkTrusted(s.vault)
}

// checkTrusted fails if the copies in a vault do not count until it has passed a check.
func checkTrusted(v *vaultpool.Vault) error {
	name := v.Name()
	hints := hint.List{hint.VaultCheck.For(name)}
	switch {
	case v.IsSuspect():
		return fail.PoolAbsent("vault "+name+" has missing or unreadable files, and has not passed a check since", hints)
	case v.AwaitsFirstCheck():
		return fail.PoolAbsent("vault "+name+" has not passed a check at its new location", hints)
	}
	return nil
}
