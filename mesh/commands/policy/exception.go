package policy

import (
	"slices"

	"btrmesh/internal/spelling"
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
	isShare := spelling.Equal(e.Share, t.Share) || spelling.Equal(e.Share, t.PoolName+":"+t.Share)
	return isShare && (e.Place.Appliance.IsZero() || sendsTo(t, e.Place))
}

// sendsTo reports whether the place of t is to, or a pool of the appliance that to names.
func sendsTo(t state.Task, to state.PolicyTarget) bool {
	return to == t.Place() || to == t.Place().Holder()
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

// deviations returns those of the tasks of p.
func (r records) deviations(p state.Policy) (list []Deviation) {
	for _, t := range r.tasksOf(p.Name) {
		settings := effective.Of(t, p.Settings, r.places[t.Place()])
		if settings.Follows != task.AllKeys || settings.Place.Keys != 0 {
			list = append(list, Deviation{t, settings})
		}
	}
	return list
}

// settingsOf returns the settings of any task.
func (r records) settingsOf(t state.Task) effective.Settings {
	i := r.indexOf(t.Policy)
	if i < 0 {
		return effective.Standalone(t)
	}
	return effective.Of(t, r.policies[i].Settings, r.places[t.Place()])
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
