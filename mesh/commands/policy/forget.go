package policy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// ForgetPool is GiveUp for a btrfs disk. If the disk is not mounted, the tasks that send from it end too. If it returns, the
// policies take in its shares again.
//
// If a local pool has got another disk, it archives only the tasks of the shares that stayed on the former one.
func (svc *Service) ForgetPool(ctx context.Context, place state.PolicyTarget, dry bool) (GivenUp, error) {
	switch {
	case model.IsVault(place.Pool):
		return GivenUp{}, problem.Usage("%s is a vault.", place.Pool).Hint(hint.VaultRemove.Help())
	case place.Pool == "":
		return GivenUp{}, fail.PoolNotFound("this appliance", place.Pool, svc.Pools.Names(ctx))
	}
	r, done, err := svc.begin(ctx)
	if err != nil {
		return GivenUp{}, err
	}
	defer done()
	if place.Appliance != svc.Me {
		return svc.forgetRemotePool(ctx, r, place, dry)
	}
	svc.Pools.Decide()
	view, isListed := svc.Pools.Named(place.Pool)
	isMounted := !view.UUID.IsZero() && view.There.UUID == view.UUID
	if isMounted {
		left, err := svc.leftOnFormerDisk(ctx, view)
		if err != nil {
			return GivenUp{}, err
		}
		if len(left) > 0 {
			return svc.forgetFormerDisk(left, dry)
		}
	}
	lost := leaving{place}
	sendsFrom := func(t state.Task) bool { return t.PoolName == place.Pool }
	users := seq.Filter(r.tasks, func(t state.Task) bool { return lost.isTargetOf(t) || (sendsFrom(t) && !isMounted) })
	g, err := svc.planGivingUp(ctx, r, lost, withoutArchived(users))
	if err != nil {
		return GivenUp{}, err
	}
	isConfigured := slices.ContainsFunc(svc.Pools.Want, func(at pools.Place) bool { return at.Name == place.Pool })
	switch {
	case len(users) > 0:
	case isMounted && slices.ContainsFunc(withoutArchived(r.tasks), sendsFrom):
		return GivenUp{}, problem.Errorf(problem.CodePoolInUse, "pool %s has your shares, and is mounted at %s.", view.Name, view.Path).
			Fact("to leave out its shares while it stays, %s %s",
				phrase.Option("give the policies --exclude", "let the policies exclude"), shell.Quote(placement.Literal(view.Name)+":*"))
	case !isListed && !isConfigured && g.IsZero():
		return GivenUp{}, fail.PoolNotFound("this appliance", place.Pool, svc.Pools.Names(ctx))
	}
	g.WasAwaited = g.WasAwaited || (isConfigured && view.IsUnplugged())
	if dry || g.IsZero() {
		return g, nil
	}
	if isConfigured {
		if err := svc.storeForgotten(place.Pool); err != nil {
			return GivenUp{}, err
		}
	}
	defer svc.Inventory.Expire()
	defer svc.Pools.Decide()
	return g, svc.giveUp(ctx, r, lost, g)
}

// forgetRemotePool is ForgetPool for a disk of another member.
func (svc *Service) forgetRemotePool(ctx context.Context, r records, place state.PolicyTarget, dry bool) (GivenUp, error) {
	holder := svc.Peers.NameOf(place.Appliance)
	lost := leaving{place}
	users := seq.Filter(r.tasks, lost.isTargetOf)
	g, err := svc.planGivingUp(ctx, r, lost, withoutArchived(users))
	if err != nil {
		return GivenUp{}, err
	}
	if len(users) == 0 && g.IsZero() {
		return GivenUp{}, problem.Errorf(problem.CodePoolNotFound, "no task or policy sends copies to %s.", phrase.Place(holder, place.Pool)).
			Hint(hint.TaskList)
	}
	returns := func(p Placed) bool { return p.Target == place }
	if slices.ContainsFunc(placed(svc.reconcile(ctx, r.without(lost, g.Archived), true)), returns) {
		return GivenUp{}, problem.Errorf(problem.CodePoolInUse,
			"the place is %s itself, which keeps the copies in %s while that pool accepts them.", holder, place.Pool).
			Hint(hint.PoolDeny.For(place.Pool, svc.Name()).On(holder)).
			Hint(hint.ApplianceRemove.For(holder).Switch("--dry-run"))
	}
	if dry {
		return g, nil
	}
	return g, svc.giveUp(ctx, r, lost, g)
}

// forgetFormerDisk archives the tasks whose shares did not reach the present disk of a pool.
func (svc *Service) forgetFormerDisk(left []state.Task, dry bool) (GivenUp, error) {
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

// storeForgotten records that a configured pool is not missed while nothing uses it.
func (svc *Service) storeForgotten(pool string) error {
	err := svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			if !slices.Contains(me.ForgottenPools, pool) {
				me.ForgottenPools = append(me.ForgottenPools, pool)
			}
		})
	})
	if err != nil {
		return fmt.Errorf("forget pool %s: %w", pool, err)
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
