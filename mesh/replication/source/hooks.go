package source

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/hook"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

func hookFacts(t state.Task, share btrfs.Share) map[string]string {
	return map[string]string{"share": t.Share, "pool": t.PoolName, "path": share.Path, "task": t.Name}
}

// RequestRound makes the next run or snapshot of the tasks begin a new round. If the after-snapshot hook of a share has failed,
// that round takes a snapshot even of the unchanged share, so that the owner can try the hooks again.
func (svc *Service) RequestRound(tasks []state.Task) error {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return fmt.Errorf("read failed hooks: %w", err)
	}
	svc.rounds.request(tasks, me.FailedHooks)
	return nil
}

// joinRound has the before-check hooks prepare the share of t, unless their last round meets the demand and the owner has
// not asked since. It returns their error, and a nil round if no hooks apply.
func (svc *Service) joinRound(ctx context.Context, pool *pools.Pool, t state.Task, share btrfs.Share, wants roundDemand) (*round, error) {
	isWritten := lifecycle.KindOf(t).OfShare() && !share.ReadOnly && !lifecycle.PhaseOf(t).InHandover()
	if !isWritten || !svc.Hooks.Has(hook.BeforeCheck) {
		return nil, nil
	}
	tr, err := svc.treeOf(ctx, pool, t, share)
	if err != nil {
		return nil, err
	}
	done, err := svc.takeTurns(ctx, tr.shares()...) // no snapshot may have half a dump
	if err != nil {
		return nil, err
	}
	defer done()
	outer := tr[0]
	if outer.share.UUID != share.UUID {
		wants.Since = wants.PartSince
	}
	if r := svc.rounds.join(outer.share.UUID, t.Name, wants, svc.Now()); r != nil {
		return r, r.err
	}
	if err := svc.checkNotReverting(pool, tr.shares()...); err != nil {
		return nil, err
	}
	r := svc.rounds.begin(t.Name, svc.Now())
	r.err = svc.Hooks.Run(ctx, hook.BeforeCheck, hookFacts(outer.tasks[0], outer.share))
	if ctx.Err() == nil { // the cancellation of one run does not fail the others
		svc.rounds.end(outer.share.UUID, r, svc.Now())
	}
	return r, r.err
}

// betweenHooks calls take between the operator's snapshot hooks. The after-snapshot hooks run even on
// failure, to undo the work of the earlier ones. The caller must have the turn of the share.
func (svc *Service) betweenHooks(ctx context.Context, t state.Task, share btrfs.Share, take func() error) error {
	facts := hookFacts(t, share)
	defer func() {
		failure := svc.Hooks.Run(context.WithoutCancel(ctx), hook.AfterSnapshot, facts)
		if failure != nil {
			event.HookFailed(t.Name, failure).Publish(svc.Log)
		}
		if err := svc.recordAfterSnapshot(t, failure); err != nil {
			svc.Log.Error("result of a hook not stored", "task", t.Name, "err", err)
		}
	}()
	if err := svc.Hooks.Run(ctx, hook.BeforeSnapshot, facts); err != nil {
		return err
	}
	return take()
}

// recordAfterSnapshot stores the failure of the after-snapshot hooks for the share of t, or forgets it after a success.
func (svc *Service) recordAfterSnapshot(t state.Task, result error) error {
	failure, hasFailed := errors.AsType[*hook.Error](result)
	isOfShare := func(f state.FailedHook) bool { return f.IsOf(t) }
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return err
	}
	if !hasFailed && !slices.ContainsFunc(me.FailedHooks, isOfShare) {
		return nil
	}
	return svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			me.FailedHooks = slices.DeleteFunc(me.FailedHooks, isOfShare)
			if !hasFailed {
				return
			}
			me.FailedHooks = append(me.FailedHooks, state.FailedHook{
				Version: state.FailedHookVersion, Pool: t.PoolName, Share: t.Share, Hook: failure.Hook, Reason: failure.Err.Error(),
				Output: failure.Said, Command: failure.Cure.String(), At: svc.Now(),
			})
		})
	})
}
