package policy

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// tasksOf returns the tasks of a policy that are not archived.
func (r records) tasksOf(policy string) []state.Task {
	return seq.Filter(r.tasks, func(t state.Task) bool { return t.Policy == policy && t.Phase != task.Archived })
}

// planRevisions returns what a request does to existing tasks, if it turns the policy old into p. It omits those that stay as they are.
func (r records) planRevisions(old, p state.Policy, req Request) (revisions []tasks.Revision, _ error) {
	for _, t := range r.tasksOf(p.Name) {
		revision := tasks.Revision{Task: t, Commands: commandsFor(t, old, p)}
		if slices.Contains(revision.Commands, lifecycle.Archive) {
			revisions = append(revisions, revision)
			continue
		}
		before := r.effectiveOf(t, old)
		followed, kept := before.Follow(p.Settings)
		if req.imposes {
			followed, _ = followed.Take(p.Settings, req.Set) // Unmet names the tasks that keep their history
		}
		after, err := withExceptions(t, followed, req.Exceptions)
		if err != nil {
			return nil, err
		}
		revision.Takes(after, kept)
		changesExceptions := len(after.From(effective.Exception)) != len(before.From(effective.Exception))
		if len(revision.Commands)+len(revision.Changed)+len(revision.Kept) > 0 || changesExceptions || after.Policy != before.Policy {
			revision.Extends = lifecycle.KeepsAll(p.Settings.KeepTarget, old.Settings.KeepTarget) && after.KeepTarget == followed.KeepTarget
			revisions = append(revisions, revision)
		}
	}
	for _, t := range req.takesOver {
		revision, err := r.takeOver(t, p, req.asked)
		if err != nil {
			return nil, err
		}
		revisions = append(revisions, revision)
	}
	return revisions, nil
}

// commandsFor returns how the edit of a policy switches one of its tasks.
func commandsFor(t state.Task, old, p state.Policy) []lifecycle.Event {
	share := placement.Share{Name: t.Share, PoolName: t.PoolName}
	deselected := placement.Selects(old, share) && !placement.Selects(p, share)
	retargeted := len(p.Targets) > 0 && !slices.Equal(old.Targets, p.Targets) && !sendsToAny(t, p.Targets)
	switch phase := lifecycle.PhaseOf(t); {
	case phase != task.Active && phase != task.Disabled: // a failover is the operator's business
	case deselected || retargeted:
		return []lifecycle.Event{lifecycle.Archive}
	case t.Unconfirmed: // it follows the policy once its target is trusted
	case p.Disabled && !old.Disabled:
		return []lifecycle.Event{lifecycle.Disable}
	case old.Disabled && !p.Disabled:
		return []lifecycle.Event{lifecycle.Enable}
	}
	return nil
}

func sendsToAny(t state.Task, places []state.PolicyTarget) bool {
	return slices.ContainsFunc(places, func(to state.PolicyTarget) bool { return sendsTo(t, to) })
}

// takeOver returns the revision that moves a task of another policy to p. Only the settings in asked change, as in an edit.
func (r records) takeOver(t state.Task, p state.Policy, asked task.Patch) (tasks.Revision, error) {
	former, err := r.find(t.Policy)
	if err != nil {
		return tasks.Revision{}, err
	}
	wanted := asked.Apply(former.Settings)
	if err := setting.Check(&wanted); err != nil {
		return tasks.Revision{}, err
	}
	followed, kept := r.effectiveOf(t, former).Follow(wanted)
	revision := tasks.Revision{Task: t, Joins: p.Name, Extends: lifecycle.KeepsAll(wanted.KeepTarget, former.Settings.KeepTarget)}
	revision.Takes(followed.Under(p.Settings), kept)
	return revision, nil
}

// reviseTasks applies revisions, in the store and in r, and returns the tasks that it archived.
// Each set changes as a whole. One transaction could not hold all the tasks of a large policy.
func (svc *Service) reviseTasks(r *records, revisions []tasks.Revision, dry bool) ([]string, error) {
	sets := map[btrfs.UUID][]tasks.Revision{}
	for _, revision := range revisions {
		set := cmp.Or(revision.Task.Set, revision.Task.ShareUUID)
		sets[set] = append(sets[set], revision)
		if revision.Effective != nil {
			r.overrides.Set(revision.Task.Name, revision.Effective.Overridden)
		}
	}
	defer svc.Store.FlushMirror()
	revised := map[string]state.Task{}
	for _, inSet := range sets {
		members, err := svc.Tasks.Revise(inSet, dry)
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
