package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/snapshots"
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

// draft is a change of policies and places that is not stored yet.
type draft struct {
	policies   []state.Policy                    // that exist, as they will be
	places     map[state.PolicyTarget]task.Layer // that change
	exceptions []Exception
	asked      *wish // nil unless a request names copies
}

// plan returns what d does to existing tasks. It omits those that neither change nor keep a setting against it.
func (r records) plan(d draft) (revisions []tasks.Revision, _ error) {
	for _, t := range r.tasks {
		revision, err := r.planTask(d, t)
		if err != nil {
			return nil, err
		}
		if !revision.ChangesNothing() || (revision.Outcome != nil && len(revision.Outcome.Kept) > 0) {
			revisions = append(revisions, revision)
		}
	}
	return revisions, nil
}

func (r records) planTask(d draft, t state.Task) (tasks.Revision, error) {
	revision := tasks.Revision{Task: t}
	own := slices.IndexFunc(d.policies, func(p state.Policy) bool { return p.Name == t.Policy })
	place, isInPlace := d.places[t.Place()]
	isNamed := d.asked != nil && d.asked.names(t)
	if own < 0 && !isInPlace && !isNamed {
		return revision, nil
	}
	before := r.settingsOf(t)
	edit := effective.Edit{Policy: before.Policy, Place: before.Place}
	if isInPlace && r.indexOf(t.Policy) >= 0 {
		edit.Place = place
	}
	if own >= 0 {
		edit.Policy = d.policies[own].Settings
		revision.Commands = r.commandsFor(t, r.policies[r.indexOf(t.Policy)], d.policies[own])
	}
	if d.asked != nil {
		edit.Scope = d.asked.scope()
	}
	if isNamed {
		edit.Patch = d.asked.Set
	}
	outcome, err := before.After(edit)
	if err != nil {
		return tasks.Revision{}, err
	}
	if isEnded(revision) { // no preview shows what its copy would lose
		revision.Takes(effective.Outcome{Settings: outcome.Continuing(t)})
		return revision, nil
	}
	followed := outcome.Settings
	if outcome.Settings, err = withExceptions(t, outcome.Settings, d.exceptions); err != nil {
		return tasks.Revision{}, err
	}
	outcome.Kept = seq.Filter(outcome.Kept, func(s setting.Setting) bool { return s.Equal(outcome.Settings.Settings, followed.Settings) })
	revision.Takes(outcome)
	return revision, setting.CheckPlace(revision.Settings, t.TargetPool)
}

// isEnded reports whether the task of a revision is archived afterwards.
func isEnded(r tasks.Revision) bool {
	return r.Task.Phase == task.Archived || slices.Contains(r.Commands, lifecycle.Archive)
}

// editsOf returns the new settings of the tasks that continue.
func editsOf(revisions []tasks.Revision) []snapshots.Edit {
	return tasks.Edits(slices.DeleteFunc(slices.Clone(revisions), isEnded))
}

// commit makes the changes of d in r and, unless dry is set, in the store. It returns the tasks that it archived.
// The policies and places come last, so that repeating an interrupted edit completes it.
func (svc *Service) commit(r *records, d draft, revisions []tasks.Revision, dry bool) ([]string, error) {
	var before, after []tasks.Revision
	for _, revision := range revisions {
		first, second := revision.Split()
		if dry {
			first = revision
		} else if !second.ChangesNothing() {
			after = append(after, second)
		}
		before = append(before, first)
	}
	archived, err := svc.reviseTasks(r, before, dry)
	if err != nil {
		return nil, err
	}
	if err := svc.Store.Change(dry, d.store); err != nil {
		return nil, err
	}
	if !dry {
		defer svc.WakeUp()
	}
	for _, p := range d.policies {
		r.policies[r.indexOf(p.Name)] = p
	}
	if len(d.places) > 0 {
		r.places = maps.Clone(r.places)
		maps.Copy(r.places, d.places)
	}
	if _, err := svc.reviseTasks(r, after, dry); err != nil {
		return nil, err
	}
	return archived, nil
}

func (d draft) store(tx *state.Tx) error {
	for _, p := range d.policies {
		if err := putPolicy(tx, p); err != nil {
			return fmt.Errorf("store policy %s: %w", p.Name, err)
		}
	}
	for place, settings := range d.places {
		if err := tx.SetPlaceSettings(place, settings); err != nil {
			return fmt.Errorf("store the settings of %s: %w", place.Pool, err)
		}
	}
	return nil
}

// commandsFor returns how the edit of a policy switches one of its tasks.
func (r records) commandsFor(t state.Task, old, p state.Policy) []lifecycle.Event {
	share := r.observed.shareOf(t)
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

// reviseTasks applies revisions, in the store and in r, and returns the tasks that it archived.
// Each set changes as a whole. One transaction could not hold all the tasks of a large policy.
func (svc *Service) reviseTasks(r *records, revisions []tasks.Revision, dry bool) ([]string, error) {
	sets := map[btrfs.UUID][]tasks.Revision{}
	for _, revision := range revisions {
		set := cmp.Or(revision.Task.Set, revision.Task.ShareUUID)
		sets[set] = append(sets[set], revision)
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
		if t.Phase == task.Archived && old.Phase != task.Archived {
			archived = append(archived, t.Name)
		}
	}
	return archived, nil
}
