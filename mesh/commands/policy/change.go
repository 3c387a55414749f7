package policy

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Change is the result of adding, editing or removing a policy.
type Change struct {
	Status
	Unchanged bool
	Placed    []Placed
	Demands   []placement.Demand
	Archived  []string         // names of tasks
	Edits     []snapshots.Edit // of existing tasks
	Loss      loss.Account     // of Edits; a Preview leaves that to its caller
	Unmet     Unmet
}

func (r records) indexOf(policy string) int {
	return slices.IndexFunc(r.policies, func(p state.Policy) bool { return p.Name == policy })
}

// find returns the policy with exactly the given name.
func (r records) find(name string) (state.Policy, error) {
	i := r.indexOf(name)
	if i < 0 {
		return state.Policy{}, problem.Usage("policy %s has been removed.", name)
	}
	return r.policies[i], nil
}

// Add adds a policy and creates its tasks.
func (svc *Service) Add(ctx context.Context, req Request, dry bool) (Change, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Change{}, err
	}
	defer done()
	return svc.add(ctx, r, req, dry)
}

func (svc *Service) add(ctx context.Context, r records, req Request, dry bool) (Change, error) {
	change, err := svc.storeNew(ctx, &r, req, dry)
	if err != nil {
		return Change{}, err
	}
	return svc.finishRequest(ctx, r, req, change, dry)
}

// storeNew adds a policy to r and, unless dry is set, to the store. It does not reconcile.
func (svc *Service) storeNew(ctx context.Context, r *records, req Request, dry bool) (Change, error) {
	if r.indexOf(req.Name) >= 0 {
		return Change{}, fail.PolicyExists(req.Name)
	}
	p, err := newPolicy(req)
	if err != nil {
		return Change{}, err
	}
	svc.look(ctx, r)
	if p, err = svc.scoped(ctx, *r, state.Policy{}, p, req); err != nil {
		return Change{}, err
	}
	if err := svc.confirmTargets(r, req, dry); err != nil {
		return Change{}, err
	}
	if err := svc.Store.Change(dry, func(tx *state.Tx) error { return putPolicy(tx, p) }); err != nil {
		return Change{}, fmt.Errorf("store policy: %w", err)
	}
	r.policies = append(r.policies, p)
	return Change{Policy: p}, nil
}

// account returns the new settings of the revised tasks, and what they lose.
func (svc *Service) account(ctx context.Context, req Request, revisions []tasks.Revision) ([]snapshots.Edit, loss.Account, error) {
	edits := editsOf(revisions)
	if req.IsAccounted {
		return edits, loss.Account{}, nil
	}
	account, err := svc.Snapshots.Editing(ctx, edits)
	return edits, account, err
}

// Edit changes a policy. Its tasks follow the changed settings, as in effective.Settings.After, and the tasks of
// shares or targets that it no longer selects are archived.
func (svc *Service) Edit(ctx context.Context, req Request, dry bool) (Change, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Change{}, err
	}
	defer done()
	svc.look(ctx, &r)
	p, err := r.find(req.Name)
	if err != nil {
		return Change{}, err
	}
	if req, err = r.withWholeLists(req, p); err != nil {
		return Change{}, err
	}
	return svc.edit(ctx, r, withPresentPool(req, p, r.tasksOf(p.Name)), dry)
}

func (svc *Service) edit(ctx context.Context, r records, req Request, dry bool) (Change, error) {
	change, err := svc.storeEdit(ctx, &r, req, dry)
	if err != nil {
		return Change{}, err
	}
	return svc.finishRequest(ctx, r, req, change, dry)
}

// storeEdit changes a policy and its tasks in r and, unless dry is set, in the store. It does not reconcile.
func (svc *Service) storeEdit(ctx context.Context, r *records, req Request, dry bool) (Change, error) {
	svc.look(ctx, r)
	old, err := r.find(req.Name)
	if err != nil {
		return Change{}, err
	}
	p, err := edited(old, req)
	if err != nil {
		return Change{}, err
	}
	if p, err = svc.scoped(ctx, *r, old, p, req); err != nil {
		return Change{}, err
	}
	d := draft{policies: []state.Policy{p}, exceptions: req.Exceptions}
	revisions, err := r.plan(d)
	if err != nil {
		return Change{}, err
	}
	change := Change{Policy: p}
	change.Unchanged = SameRules(old, p) && sameLists(old, p) && old.Disabled == p.Disabled && len(revisions) == 0
	if change.Unchanged {
		return change, nil
	}
	if !sameSelection(old, p) { // a setting, or a script that repeats or pauses a policy, must not accept anyone
		if err := svc.confirmTargets(r, req, dry); err != nil {
			return Change{}, err
		}
	}
	if change.Edits, change.Loss, err = svc.account(ctx, req, revisions); err != nil {
		return Change{}, err
	}
	if change.Archived, err = svc.commit(r, d, revisions, dry); err != nil {
		return Change{}, err
	}
	return change, nil
}

// SameRules reports whether two policies are equal apart from being enabled.
func SameRules(a, b state.Policy) bool {
	return sameSelection(a, b) && a.ReplaceAfter == b.ReplaceAfter && len(setting.Changed(a.Settings, b.Settings)) == 0
}

// sameSelection reports whether two policies send the same shares to the same places.
func sameSelection(a, b state.Policy) bool {
	sameShares := slices.Equal(a.Shares, b.Shares) && slices.Equal(a.Exclude, b.Exclude)
	return sameShares && slices.Equal(a.Targets, b.Targets) && a.Copies == b.Copies
}

// Remove removes a policy. Unless keepTasks is set, it archives its tasks.
func (svc *Service) Remove(ctx context.Context, name string, keepTasks, dry bool) (Change, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Change{}, err
	}
	defer done()
	p, err := r.find(name)
	if err != nil {
		return Change{}, err
	}
	var revisions []tasks.Revision
	for _, t := range seq.Filter(r.tasks, func(t state.Task) bool { return t.Policy == p.Name }) {
		revision := tasks.Revision{Task: t, Release: true}
		if !keepTasks && t.Phase != task.Archived && !lifecycle.PhaseOf(t).InHandover() {
			revision.Commands = []lifecycle.Event{lifecycle.Archive}
		}
		revisions = append(revisions, revision)
	}
	archived, err := svc.reviseTasks(&r, revisions, dry)
	if err != nil {
		return Change{}, err
	}
	if err := svc.Store.Change(dry, func(tx *state.Tx) error { return tx.DeletePolicy(p.Name) }); err != nil {
		return Change{}, fmt.Errorf("delete policy: %w", err)
	}
	r.policies = slices.DeleteFunc(r.policies, func(other state.Policy) bool { return other.Name == p.Name })
	change := svc.finish(ctx, r, p, Change{Archived: archived}, dry)
	change.Holders = nil
	return change, nil
}

// finish reconciles after a change of p and returns the completed result.
func (svc *Service) finish(ctx context.Context, r records, p state.Policy, change Change, dry bool) Change {
	result := svc.reconcile(ctx, r, dry)
	change.Status = svc.status(r, p, result)
	change.Placed = placed(result)
	change.Demands = seq.Filter(result.Demands, func(d placement.Demand) bool { return d.Policy == p.Name })
	return change
}
