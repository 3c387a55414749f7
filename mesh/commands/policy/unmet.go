package policy

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Unmet lists the parts of a request that do less than the owner may expect.
type Unmet struct {
	OtherPolicies []state.Policy // that the request could have meant, and would have changed
	OwnTasks      []string       // of the policy, which keep other values than the requested ones
	OtherTasks    []state.Task   // they count as its copies, but do not belong to it, and have other values too
	ReplaceAfter  bool           // it was requested for a policy that names its targets
	DeltaOff      bool           // it was requested for a policy that has only vaults
}

// finishRequest is like finish, and also compares the result with the request.
func (svc *Service) finishRequest(ctx context.Context, r records, req Request, change Change, dry bool) (Change, error) {
	r.exceptions = map[string][]Exception{change.Name: req.Exceptions}
	change = svc.finish(ctx, r, change.Policy, change, dry)
	if !dry && len(change.Placed) > 0 {
		var err error
		if r.tasks, err = state.Read(svc.Store, (*state.Tx).Tasks); err != nil {
			return Change{}, fmt.Errorf("read tasks: %w", err)
		}
	}
	isNamed := map[string]bool{} // by the account
	for _, e := range change.Edits {
		isNamed[e.Task.Name] = len(e.Kept) > 0
	}
	for _, t := range r.tasksOf(change.Name) {
		if !isNamed[t.Name] && wouldChange(req.Set, t.Settings) {
			change.Unmet.OwnTasks = append(change.Unmet.OwnTasks, t.Name)
		}
	}
	change.Unmet.OtherTasks = r.tasksThatDiffer(change.Status, req.Set)
	// A form always sends the default.
	replaces := req.ReplaceAfterSeconds != nil && change.ReplaceAfter > 0 && change.ReplaceAfter != defaultReplaceAfter
	change.Unmet.ReplaceAfter = replaces && len(change.Targets) > 0
	change.Unmet.DeltaOff = req.Set.Apply(task.Settings{}).Delta == task.DeltaOff && placement.NamesOnlyVaults(change.Policy)
	return change, nil
}

// wouldChange reports whether a valid patch differs from stored settings.
func wouldChange(patch task.Patch, stored task.Settings) bool {
	wanted := patch.Apply(stored)
	return setting.Check(&wanted) == nil && len(setting.Changed(stored, wanted)) > 0
}

// passedOver returns the other policies that a request without a policy or a target would have changed too.
func (w wish) passedOver(chosen string) (others []state.Policy) {
	if w.Name != "" || len(w.Targets) > 0 {
		return nil
	}
	for _, p := range w.policies {
		copiesExcluded := slices.ContainsFunc(w.present.Goals, func(g placement.Goal) bool {
			return g.Policy == p.Name && model.MatchesShare(cleanPatterns(w.Exclude), g.Share.PoolName, g.Share.Name)
		})
		excludesRequested := len(w.remainingExclusions(p)) < len(p.Exclude)
		if p.Name != chosen && !p.Disabled && (copiesExcluded || excludesRequested) {
			others = append(others, p)
		}
	}
	return others
}

// tasksThatDiffer returns the tasks that p has instead of its own, and that lack a requested setting.
func (r records) tasksThatDiffer(p Status, requested task.Patch) []state.Task {
	counted := map[string]bool{}
	for _, goal := range p.Goals {
		hasOwnTask := slices.ContainsFunc(goal.Tasks, func(t placement.Task) bool { return t.Policy == p.Name })
		for _, t := range goal.Tasks {
			place := state.Task{Target: t.Target, TargetPool: t.TargetPool}
			takesThePlace := sendsToAny(place, p.Targets) || (len(p.Targets) == 0 && !hasOwnTask)
			counted[t.Name] = t.Policy != p.Name && takesThePlace
		}
	}
	return seq.Filter(r.tasks, func(t state.Task) bool { return counted[t.Name] && wouldChange(requested, t.Settings) })
}
