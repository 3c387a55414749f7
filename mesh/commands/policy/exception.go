package policy

import (
	"slices"

	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/effective"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Exception gives the copies of one share other settings than those of their policy.
type Exception struct {
	Share string             // NAME or POOL:NAME
	Place state.PolicyTarget // zero: every place of the policy
	Set   task.Patch
}

// Matches reports whether e concerns the copy that t makes.
func (e Exception) Matches(t state.Task) bool {
	isShare := e.Share == t.Share || e.Share == t.PoolName+":"+t.Share
	return isShare && (e.Place.Appliance.IsZero() || sendsTo(t, e.Place))
}

// sendsTo reports whether the place of t is to, or a pool of the appliance that to names.
func sendsTo(t state.Task, to state.PolicyTarget) bool {
	place := state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool}
	return to == place || to == place.Holder()
}

// withExceptions returns the settings of t with the exceptions that concern it.
func withExceptions(t state.Task, settings effective.Settings, exceptions []Exception) (_ effective.Settings, err error) {
	for _, e := range exceptions {
		if !e.Matches(t) {
			continue
		}
		if settings, err = settings.Excepted(e.Set); err != nil {
			return effective.Settings{}, err
		}
		if err := setting.CheckPlace(settings.Settings, t.TargetPool); err != nil {
			return effective.Settings{}, err
		}
	}
	return settings, nil
}

// Deviation is a task whose settings do not all come from its policy.
type Deviation struct {
	Task state.Task
	effective.Settings
}

// Deviations returns those of the tasks of p.
func Deviations(p state.Policy, all []state.Task, overrides state.Overrides) (list []Deviation) {
	for _, t := range all {
		if t.Policy != p.Name || t.Phase == task.Archived || (t.Settings == p.Settings && len(overrides.ByTask[t.Name]) == 0) {
			continue
		}
		settings := effective.Of(t.Settings, p.Settings, overrides.ByTask[t.Name])
		if len(settings.From(effective.Exception, effective.History)) > 0 {
			list = append(list, Deviation{t, settings})
		}
	}
	return list
}

// effectiveOf returns the settings of a task of p.
func (r records) effectiveOf(t state.Task, p state.Policy) effective.Settings {
	return effective.Of(t.Settings, p.Settings, r.overrides.ByTask[t.Name])
}

// Unmatched returns the indexes of the exceptions that concern no task of a policy.
func (svc *Service) Unmatched(policy string, exceptions []Exception) (indexes []int, _ error) {
	r, err := state.Read(svc.Store, readRecords)
	if err != nil {
		return nil, err
	}
	own := r.tasksOf(policy)
	for i, e := range exceptions {
		if !slices.ContainsFunc(own, e.Matches) {
			indexes = append(indexes, i)
		}
	}
	return indexes, nil
}
