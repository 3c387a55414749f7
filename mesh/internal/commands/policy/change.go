package policy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/setting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/tasks"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Change is the result of adding, editing or removing a policy.
type Change struct {
	Status
	Unchanged bool
	Accepted  []certs.ID // the holders that this change trusts for the first time
	Placed    []Placed
	Demands   []placement.Demand
	Archived  []string       // names of tasks
	Prunes    *tasks.Pruning // over all its tasks; nil unless retention is reduced
	Unmet     Unmet
}

func (r records) indexOf(policy string) int {
	return slices.IndexFunc(r.policies, func(p state.Policy) bool { return p.Name == policy })
}

// find returns the policy with exactly the given name.
func (r records) find(name string) (state.Policy, error) {
	i := r.indexOf(name)
	if i < 0 {
		return state.Policy{}, control.Usage("policy %s has been removed.", name)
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
	accepted, err := svc.takeConsent(ctx, r, req, p, dry)
	if err != nil {
		return Change{}, err
	}
	if err := svc.Store.Change(dry, func(tx *state.Tx) error { return tx.PutPolicy(p) }); err != nil {
		return Change{}, fmt.Errorf("store policy: %w", err)
	}
	r.policies = append(r.policies, p)
	return Change{Status: Status{Policy: p}, Accepted: accepted}, nil
}

// Edit changes a policy. The changed settings also apply to its tasks, and the tasks of shares or targets
// that it no longer selects are archived.
func (svc *Service) Edit(ctx context.Context, req Request, dry bool) (Change, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Change{}, err
	}
	defer done()
	return svc.edit(ctx, r, req, dry)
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
	old, err := r.find(req.Name)
	if err != nil {
		return Change{}, err
	}
	p, err := edited(old, req)
	if err != nil {
		return Change{}, err
	}
	change := Change{Status: Status{Policy: p}, Unchanged: SameRules(old, p) && old.Disabled == p.Disabled}
	if change.Unchanged {
		return change, nil
	}
	if !SameRules(old, p) { // a script that repeats or pauses a policy must not accept anyone
		if change.Accepted, err = svc.takeConsent(ctx, r, req, p, dry); err != nil {
			return Change{}, err
		}
	}
	revisionOf := func(t state.Task) tasks.Revision { return follow(t, old, p) }
	if change.Prunes, err = svc.Tasks.Pruning(ctx, r.tasksOf(p.Name), revisionOf); err != nil {
		return Change{}, err
	}
	if change.Archived, err = svc.reviseTasks(*r, p.Name, revisionOf, dry); err != nil {
		return Change{}, err
	}
	// The policy is stored last, so that repeating an interrupted edit completes it.
	if err := svc.Store.Change(dry, func(tx *state.Tx) error { return tx.PutPolicy(p) }); err != nil {
		return Change{}, fmt.Errorf("store policy: %w", err)
	}
	r.policies[r.indexOf(p.Name)] = p
	return change, nil
}

// SameRules reports whether two policies are equal apart from being enabled.
func SameRules(a, b state.Policy) bool {
	sameShares := slices.Equal(a.Shares, b.Shares) && slices.Equal(a.Exclude, b.Exclude)
	sameHolders := slices.Equal(a.Targets, b.Targets) && a.Copies == b.Copies && a.ReplaceAfter == b.ReplaceAfter
	return sameShares && sameHolders && len(setting.Changed(a.Settings, b.Settings)) == 0
}

// follow returns what the edit of a policy does to one of its tasks.
func follow(t state.Task, old, p state.Policy) tasks.Revision {
	share := placement.Share{Name: t.Share, PoolName: t.PoolName}
	deselected := placement.Selects(old, share) && !placement.Selects(p, share)
	place := state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool}
	isNamed := slices.Contains(p.Targets, place) || slices.Contains(p.Targets, place.Holder())
	retargeted := len(p.Targets) > 0 && !slices.Equal(old.Targets, p.Targets) && !isNamed
	revision := tasks.Revision{Task: t.Name, Changed: setting.Changed(old.Settings, p.Settings), Settings: p.Settings}
	switch phase := lifecycle.PhaseOf(t); {
	case phase != task.Active && phase != task.Disabled: // a failover is the operator's business
	case deselected || retargeted:
		return tasks.Revision{Task: t.Name, Commands: []lifecycle.Event{lifecycle.Archive}}
	case t.Unconfirmed: // it follows the policy once its target is trusted
	case p.Disabled && !old.Disabled:
		revision.Commands = []lifecycle.Event{lifecycle.Disable}
	case old.Disabled && !p.Disabled:
		revision.Commands = []lifecycle.Event{lifecycle.Enable}
	}
	return revision
}

// tasksOf returns the tasks of a policy that are not archived.
func (r records) tasksOf(policy string) []state.Task {
	return seq.Filter(r.tasks, func(t state.Task) bool { return t.Policy == policy && t.Phase != task.Archived })
}

// reviseTasks revises the tasks of a policy, in the store and in r, and returns those that it archived.
// Each set changes as a whole. One transaction could not hold all the tasks of a large policy.
func (svc *Service) reviseTasks(r records, policy string, revisionOf func(state.Task) tasks.Revision, dry bool) ([]string, error) {
	sets := map[btrfs.UUID][]tasks.Revision{}
	for _, t := range r.tasksOf(policy) {
		set := cmp.Or(t.Set, t.ShareUUID)
		sets[set] = append(sets[set], revisionOf(t))
	}
	defer svc.Store.FlushMirror()
	revised := map[string]state.Task{}
	for _, revisions := range sets {
		members, err := svc.Tasks.Revise(revisions, dry)
		if err != nil {
			return nil, err
		}
		for _, t := range members {
			revised[t.Name] = t
		}
	}
	var archived []string
	for i, old := range r.tasks {
		t, ok := revised[old.Name]
		if !ok {
			continue
		}
		r.tasks[i] = t
		if t.Phase == task.Archived {
			archived = append(archived, t.Name)
		}
	}
	return archived, nil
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
	archived, err := svc.reviseTasks(r, p.Name, func(t state.Task) tasks.Revision {
		revision := tasks.Revision{Task: t.Name, Release: true}
		if !keepTasks && !lifecycle.PhaseOf(t).InHandover() {
			revision.Commands = []lifecycle.Event{lifecycle.Archive}
		}
		return revision
	}, dry)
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
