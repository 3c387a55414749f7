package policy

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/setting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/placement"
	"btrmesh/mesh/say"
	"btrmesh/state"
	"btrmesh/state/task"
)

func (r records) indexOf(policy string) int {
	return slices.IndexFunc(r.policies, func(p state.Policy) bool { return p.Name == policy })
}

func (r records) find(given string) (state.Policy, error) {
	return control.Find("policy", given, r.policies, func(p state.Policy) string { return p.Name })
}

// Add adds a policy and creates its tasks. targets are the resolved names in req.To.
func (svc *Service) Add(ctx context.Context, req control.SetPolicy, targets []state.PolicyTarget) (change control.PolicyChange, err error) {
	err = svc.withRecords(ctx, func(r records) error {
		if r.indexOf(req.Name) >= 0 {
			return fail.PolicyExists(req.Name)
		}
		p, err := newPolicy(req)
		if err != nil {
			return err
		}
		if p, err = edited(p, req, targets); err != nil {
			return err
		}
		if err := svc.Store.Change(req.DryRun, func(tx *state.Tx) error { return tx.PutPolicy(p) }); err != nil {
			return err
		}
		r.policies = append(r.policies, p)
		svc.finish(ctx, r, p, &change, req.Would("add policy %s", p.Name))
		return nil
	})
	return change, err
}

// Edit changes a policy. The given settings also apply to its tasks, and the tasks of shares or targets
// that it no longer selects are archived.
func (svc *Service) Edit(
	ctx context.Context, req control.SetPolicy, targets []state.PolicyTarget,
) (change control.PolicyChange, err error) {
	err = svc.withRecords(ctx, func(r records) error {
		old, err := r.find(req.Name)
		if err != nil {
			return err
		}
		p, err := edited(old, req, targets)
		if err != nil {
			return err
		}
		r.policies[r.indexOf(p.Name)], change.Unchanged = p, reflect.DeepEqual(old, p)
		if change.Unchanged {
			svc.finish(ctx, r, p, &change, req.Would("leave policy %s as it is", p.Name))
			return nil
		}
		if change.Prunes, err = svc.pruning(ctx, r, old, p); err != nil {
			return err
		}
		change.Archived, err = svc.changeTasks(r, p.Name, req.Dry, func(t *state.Task) error { return svc.follow(t, old, p) })
		if err == nil { // last, so that an interrupted edit can be repeated
			err = svc.Store.Change(req.DryRun, func(tx *state.Tx) error { return tx.PutPolicy(p) })
		}
		if err == nil {
			svc.finish(ctx, r, p, &change, req.Would("edit policy %s", p.Name))
		}
		return err
	})
	return change, err
}

// follow applies the edit of a policy to one of its tasks.
func (svc *Service) follow(t *state.Task, old, p state.Policy) (err error) {
	share := placement.Share{Name: t.Share, PoolName: t.PoolName}
	deselected := placement.Selects(old, share) && !placement.Selects(p, share)
	isNamed := slices.ContainsFunc(p.Targets, func(to state.PolicyTarget) bool {
		return to.Appliance == t.Target && (to.Pool == "" || to.Pool == t.TargetPool)
	})
	retargeted := len(p.Targets) > 0 && !slices.Equal(old.Targets, p.Targets) && !isNamed
	switch phase := lifecycle.PhaseOf(*t); {
	case phase != task.Active && phase != task.Disabled: // a failover is the operator's business
	case deselected || retargeted:
		_, err = lifecycle.Apply(t, lifecycle.Archive, svc.Now())
		return err
	case p.Disabled && !old.Disabled:
		_, err = lifecycle.Apply(t, lifecycle.Disable, svc.Now())
	case old.Disabled && !p.Disabled:
		_, err = lifecycle.Apply(t, lifecycle.Enable, svc.Now())
	}
	t.Settings = followed(t.Settings, old, p)
	return cmp.Or(err, setting.Check(&t.Settings))
}

// followed returns the settings of a task with those that differ between two versions of its policy.
func followed(settings task.Settings, old, p state.Policy) task.Settings {
	for _, s := range setting.Changed(old.Settings, p.Settings) {
		s.Copy(&settings, p.Settings)
	}
	return settings
}

// pruning sums up the snapshots that a patch makes the tasks of a policy delete.
func (svc *Service) pruning(ctx context.Context, r records, old, p state.Policy) (sum *control.Pruning, err error) {
	for _, t := range r.tasks {
		if t.Policy != p.Name || t.Phase == task.Archived {
			continue
		}
		one, err := svc.Tasks.Snapshots.Pruning(ctx, t, followed(t.Settings, old, p))
		switch {
		case err != nil:
			return nil, err
		case one == nil:
		case sum == nil:
			sum = one
		case sum.Target == nil || one.Target == nil:
			sum = &control.Pruning{Source: sum.Source + one.Source}
		default:
			sum = &control.Pruning{Source: sum.Source + one.Source, Target: new(*sum.Target + *one.Target)}
		}
	}
	return sum, nil
}

// changeTasks applies change to the tasks of a policy, in the store and in r, and returns those that it archived.
func (svc *Service) changeTasks(r records, policy string, dry control.Dry, change func(*state.Task) error) (archived []string, err error) {
	defer svc.WakeUp()
	for i, t := range r.tasks {
		if t.Policy != policy || t.Phase == task.Archived {
			continue
		}
		err := svc.Store.Change(dry.DryRun, func(tx *state.Tx) (err error) {
			if r.tasks[i], err = tx.NamedTask(t.Name); err != nil {
				return err
			}
			if err := change(&r.tasks[i]); err != nil {
				return err
			}
			return tx.PutTask(r.tasks[i])
		})
		if err != nil {
			return archived, err
		}
		if r.tasks[i].Phase == task.Archived {
			archived = append(archived, t.Name)
		}
	}
	return archived, nil
}

// Remove removes a policy.
func (svc *Service) Remove(ctx context.Context, req control.RemovePolicy) (change control.PolicyChange, err error) {
	err = svc.withRecords(ctx, func(r records) error {
		p, err := r.find(req.Policy)
		if err != nil {
			return err
		}
		change.Archived, err = svc.changeTasks(r, p.Name, req.Dry, func(t *state.Task) (err error) {
			t.Policy = ""
			if !req.KeepTasks && !lifecycle.PhaseOf(*t).InHandover() {
				_, err = lifecycle.Apply(t, lifecycle.Archive, svc.Now())
			}
			return err
		})
		if err == nil {
			err = svc.Store.Change(req.DryRun, func(tx *state.Tx) error { return tx.DeletePolicy(p.Name) })
		}
		if err == nil {
			r.policies = slices.DeleteFunc(r.policies, func(other state.Policy) bool { return other.Name == p.Name })
			svc.finish(ctx, r, p, &change, req.Would("remove policy %s", p.Name))
		}
		return err
	})
	return change, err
}

// finish reconciles after a change of p and completes the response. dryRun is nil for a real change.
func (svc *Service) finish(ctx context.Context, r records, p state.Policy, change *control.PolicyChange, dryRun *control.Plan) {
	result := svc.reconcile(ctx, r, dryRun != nil)
	change.Policy, change.Placed, change.Plan = svc.render(p, result), svc.placements(result), dryRun
	if dryRun != nil {
		dryRun.Facts = new(say.Style).PolicyChange(*change)
	}
}
