package policy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// ForgetPool archives the tasks that send from or to a pool whose disk is not mounted. Nothing waits for that disk
// afterwards. If it returns, the policies take in its shares again. A pool that a policy or a grant names needs isLost.
//
// If a local pool has got another disk, it archives only the tasks of the shares that stayed on the former one.
func (svc *Service) ForgetPool(ctx context.Context, place state.PolicyTarget, isLost, dry bool) (GivenUp, error) {
	switch {
	case model.IsVault(place.Pool):
		return GivenUp{}, problem.Usage("%s is a vault.", place.Pool).Hint("btrmesh vault remove --help")
	case place.Pool == "":
		return GivenUp{}, fail.PoolNotFound("this appliance", place.Pool, svc.Pools.Names(ctx))
	case place.Appliance != svc.Me:
		return svc.forgetRemotePool(ctx, place, isLost, dry)
	}
	r, done, err := svc.begin(ctx)
	if err != nil {
		return GivenUp{}, err
	}
	defer done()
	svc.Pools.Decide()
	view, isListed := svc.Pools.Named(place.Pool)
	if !view.UUID.IsZero() && view.There.UUID == view.UUID {
		return svc.forgetFormerDisk(ctx, view, dry)
	}
	grants, err := state.Read(svc.Store, (*state.Tx).Grants)
	if err != nil {
		return GivenUp{}, fmt.Errorf("read grants: %w", err)
	}
	grants = seq.Filter(grants, func(g state.Grant) bool { return g.PoolName == place.Pool })
	if !isLost {
		if err := checkUnwanted(r, place, place.Pool, grants); err != nil {
			return GivenUp{}, err
		}
	}
	users := seq.Filter(r.tasks, func(t state.Task) bool { return t.PoolName == place.Pool || lostPlace(place).isTargetOf(t) })
	g, err := svc.giveUp(ctx, r, lostPlace(place), withoutArchived(users), dry)
	if err != nil {
		return GivenUp{}, err
	}
	g.Grants = grants
	isConfigured := slices.ContainsFunc(svc.Pools.Want, func(at pools.Place) bool { return at.Name == place.Pool })
	if len(users) == 0 && !isListed && !isConfigured && g.IsZero() {
		return GivenUp{}, fail.PoolNotFound("this appliance", place.Pool, svc.Pools.Names(ctx))
	}
	staysListed := isConfigured && view.IsUnplugged()
	g.WasAwaited = g.WasAwaited || staysListed
	if dry {
		return g, nil
	}
	if err := svc.storeForgotten(place.Pool, grants, staysListed); err != nil {
		return GivenUp{}, err
	}
	svc.Pools.Decide()
	svc.Inventory.Expire()
	return g, nil
}

// forgetRemotePool is ForgetPool for a disk of another member.
func (svc *Service) forgetRemotePool(ctx context.Context, place state.PolicyTarget, isLost, dry bool) (GivenUp, error) {
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return GivenUp{}, err
	}
	name := svc.Peers.NameOf(place.Appliance) + ":" + place.Pool
	if holder, _ := inv.Member(place.Appliance); holder.Online && holder.Covers(place.Pool) {
		return GivenUp{}, problem.Errorf(problem.CodePoolInUse, "pool %s is mounted. Unmount it first.", name)
	}
	r, done, err := svc.begin(ctx)
	if err != nil {
		return GivenUp{}, err
	}
	defer done()
	if !isLost {
		if err := checkUnwanted(r, place, name, nil); err != nil {
			return GivenUp{}, err
		}
	}
	users := seq.Filter(r.tasks, lostPlace(place).isTargetOf)
	g, err := svc.giveUp(ctx, r, lostPlace(place), withoutArchived(users), dry)
	if err != nil {
		return GivenUp{}, err
	}
	if len(users) == 0 && g.IsZero() {
		return GivenUp{}, problem.Errorf(problem.CodePoolNotFound, "no task or policy sends copies to %s.", name).Hint("btrmesh task list")
	}
	return g, nil
}

// forgetFormerDisk archives the tasks whose shares did not reach the present disk of a pool. It fails if there never were any.
func (svc *Service) forgetFormerDisk(ctx context.Context, v pools.View, dry bool) (GivenUp, error) {
	left, err := svc.leftOnFormerDisk(ctx, v)
	if err != nil {
		return GivenUp{}, err
	}
	if len(left) == 0 {
		return GivenUp{}, problem.Errorf(problem.CodePoolInUse, "pool %s is mounted at %s. Unmount it first.", v.Name, v.Path).
			Fact("to leave out its shares while it stays, give the policies --exclude %s", shell.Quote(placement.Literal(v.Name)+":*"))
	}
	g := GivenUp{Archived: withoutArchived(left)}
	if err := svc.archiveAll(g.Archived, true); err != nil || dry {
		return g, err
	}
	defer svc.Store.FlushMirror()
	defer svc.Inventory.Expire()
	return g, svc.archiveAll(g.Archived, false)
}

func (svc *Service) leftOnFormerDisk(ctx context.Context, v pools.View) ([]state.Task, error) {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return nil, err
	}
	moved := seq.Filter(table.Tasks, func(t state.Task) bool { return t.PoolName == v.Name && table.Of(t).OnFormerDisk })
	if len(moved) == 0 {
		return nil, nil
	}
	pool, leave, err := svc.Pools.Look(ctx, v)
	if err != nil {
		return nil, err
	}
	defer leave()
	var left []state.Task
	for _, t := range moved {
		_, err := pool.ShareByUUID(ctx, t.ShareUUID)
		if errors.Is(err, fs.ErrNotExist) {
			left = append(left, t)
		} else if err != nil {
			return nil, fmt.Errorf("look for %s: %w", t.Share, err)
		}
	}
	return left, nil
}

// storeForgotten ends the grants of a local pool, and records that a configured one is not missed.
func (svc *Service) storeForgotten(pool string, grants []state.Grant, isConfigured bool) error {
	err := svc.Store.Update(func(tx *state.Tx) error {
		for _, g := range grants {
			if err := tx.DeleteGrant(g.Peer, g.Pool); err != nil {
				return err
			}
		}
		return tx.ChangeAppliance(func(me *state.Appliance) {
			if isConfigured && !slices.Contains(me.ForgottenPools, pool) {
				me.ForgottenPools = append(me.ForgottenPools, pool)
			}
		})
	})
	if err != nil {
		return fmt.Errorf("forget pool %s: %w", pool, err)
	}
	for _, g := range grants {
		event.GrantWithdrawn(svc.GranteeOf(g), pool).Publish(svc.Log)
	}
	return nil
}

// ForgottenPools returns the configured pools that the owner has forgotten, and that nothing has used since.
func (svc *Service) ForgottenPools() []string {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		svc.Log.Error("appliance not read", "err", err)
	}
	if len(me.ForgottenPools) == 0 {
		return nil
	}
	u, err := state.Read(svc.Store, inventory.ReadUsage)
	if err != nil {
		svc.Log.Error("tasks and grants not read", "err", err)
		return nil
	}
	return seq.Filter(me.ForgottenPools, func(pool string) bool { return !u.SendsFrom(pool) && !u.SendsTo(svc.Me, pool) })
}

// GranteeOf names the appliances that a grant admits.
func (svc *Service) GranteeOf(g state.Grant) string {
	if g.IsForAll() {
		return "all members"
	}
	return svc.Peers.NameOf(g.Peer)
}

func withoutArchived(all []state.Task) []state.Task {
	return seq.Filter(all, func(t state.Task) bool { return t.Phase != task.Archived })
}

func (svc *Service) archiveAll(all []state.Task, dry bool) error {
	for _, t := range all {
		if _, err := svc.Tasks.Revise([]tasks.Revision{{Task: t, Commands: []lifecycle.Event{lifecycle.Archive}}}, dry); err != nil {
			return err
		}
	}
	return nil
}

// checkUnwanted fails if a policy or one of its grants says that a pool is meant to receive copies.
func checkUnwanted(r records, place state.PolicyTarget, name string, grants []state.Grant) error {
	lost := step.ForgetPool(name, true).String()
	for _, p := range r.policies {
		if slices.Contains(p.Targets, place) {
			return problem.Errorf(problem.CodePoolInUse, "policy %s sends copies to pool %s. Edit or remove it first.", p.Name, name).
				Hint(shell.Command("btrmesh policy show %s", p.Name)).Hint(lost)
		}
	}
	if len(grants) > 0 {
		return problem.Errorf(problem.CodePoolInUse, "other appliances may send copies to pool %s. End that with pool deny first.", name).
			Hint("btrmesh pool list").Hint(lost)
	}
	return nil
}
