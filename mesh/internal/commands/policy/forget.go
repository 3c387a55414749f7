package policy

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/tasks"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// ForgetPool archives the tasks that send from or to a local pool whose disk is not mounted, and returns them. Nothing
// waits for that disk afterwards. If it returns, the policies take in its shares again.
func (svc *Service) ForgetPool(ctx context.Context, name string, dry bool) ([]state.Task, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	svc.Pools.Decide()
	if err := svc.checkForgettable(r, name); err != nil {
		return nil, err
	}
	users := seq.Filter(r.tasks, func(t state.Task) bool { return t.PoolName == name || (t.Target == svc.Me && t.TargetPool == name) })
	if _, isListed := svc.Pools.Named(name); len(users) == 0 && !isListed {
		return nil, fail.PoolNotFound("this appliance", name, svc.Pools.Names(ctx))
	}
	users = slices.DeleteFunc(users, func(t state.Task) bool { return t.Phase == task.Archived })
	if err := svc.archiveAll(users, true); err != nil || dry { // a task that refuses must not leave the others archived
		return users, err
	}
	defer svc.Store.FlushMirror()
	if err := svc.archiveAll(users, false); err != nil {
		return nil, err
	}
	svc.Pools.Decide()
	svc.Inventory.Expire()
	return users, nil
}

func (svc *Service) archiveAll(all []state.Task, dry bool) error {
	for _, t := range all {
		if _, err := svc.Tasks.Revise([]tasks.Revision{{Task: t, Commands: []lifecycle.Event{lifecycle.Archive}}}, dry); err != nil {
			return err
		}
	}
	return nil
}

// checkForgettable fails if a pool is mounted, or if a setting says that it is meant to receive copies.
func (svc *Service) checkForgettable(r records, name string) error {
	if model.IsVault(name) {
		return control.Usage("%s is a vault.", name).Hint("btrmesh vault remove --help")
	}
	if view, _ := svc.Pools.Named(name); !view.UUID.IsZero() && view.There.UUID == view.UUID {
		return control.Errorf(control.CodePoolInUse, "pool %s is mounted at %s. Unmount it first.", name, view.Path).
			Fact("to leave out its shares while it stays, give the policies --exclude %s", shell.Quote(placement.Literal(name)+":*"))
	}
	for _, p := range r.policies {
		if slices.Contains(p.Targets, state.PolicyTarget{Appliance: svc.Me, Pool: name}) {
			return control.Errorf(control.CodePoolInUse, "policy %s sends copies to pool %s. Edit or remove it first.", p.Name, name).
				Hint(shell.Command("btrmesh policy show %s", p.Name))
		}
	}
	grants, err := state.Read(svc.Store, (*state.Tx).Grants)
	if err != nil {
		return fmt.Errorf("read grants: %w", err)
	}
	if slices.ContainsFunc(grants, func(g state.Grant) bool { return g.PoolName == name }) {
		return control.Errorf(control.CodePoolInUse, "other appliances may send copies to pool %s. End that with pool deny first.", name).
			Hint("btrmesh pool list")
	}
	return nil
}
