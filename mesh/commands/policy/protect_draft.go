package policy

import (
	"maps"
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/effective"
	"btrmesh/state"
	"btrmesh/state/task"
)

// draft decides where the settings of the request are stored: on the most general level that it names as a whole. That is
// the policy, or else the place, or else each copy. Later shares then get the settings that the owner expects.
func (w wish) draft(r records) (draft, error) {
	d := draft{asked: &w, places: map[state.PolicyTarget]task.Layer{}}
	if w.Set == (task.Patch{}) {
		return d, nil
	}
	rotates := w.Set.AwaySeconds != nil && *w.Set.AwaySeconds > 0
	for _, p := range r.policies {
		if !w.namesAllOf(p, r.tasksOf(p.Name)) || (rotates && !namesPools(p)) {
			continue
		}
		changed, err := edited(p, Request{Set: w.Set})
		if err != nil {
			return draft{}, err
		}
		d.policies = append(d.policies, changed)
	}
	if !w.isForAll() {
		return d, nil
	}
	senders := r.senders()
	for _, place := range seq.Filter(slices.Collect(maps.Keys(senders)), w.namesPlace) {
		if slices.ContainsFunc(senders[place], func(p state.Policy) bool { return !w.namesPolicy(p.Name) }) {
			continue
		}
		settings, err := w.placeSettings(r.places[place], senders[place], d)
		if err != nil {
			return draft{}, err
		}
		if err := setting.CheckPlace(settings.Values, place.Pool); err != nil {
			return draft{}, err
		}
		if settings != r.places[place] {
			d.places[place] = settings
		}
	}
	return d, nil
}

// senders returns the policies that send to each place, or wait to.
func (r records) senders() map[state.PolicyTarget][]state.Policy {
	senders := map[state.PolicyTarget][]state.Policy{}
	for _, p := range r.policies {
		places := seq.Filter(p.Targets, func(to state.PolicyTarget) bool { return to.Pool != "" })
		for _, t := range r.tasksOf(p.Name) {
			places = appendNew(places, []state.PolicyTarget{t.Place()})
		}
		for _, place := range places {
			senders[place] = append(senders[place], p)
		}
	}
	return senders
}

// placeSettings returns the own settings of a named place after the request. It has the requested ones that its senders do
// not get from d.
func (w wish) placeSettings(own task.Layer, senders []state.Policy, d draft) (task.Layer, error) {
	var keys task.Keys
	var values task.Settings
	for _, p := range senders {
		after := p.Settings
		if i := slices.IndexFunc(d.policies, func(other state.Policy) bool { return other.Name == p.Name }); i >= 0 {
			after = d.policies[i].Settings
		}
		// To its policy, a place is like a copy that has exceptions.
		place := effective.Settings{Settings: own.Over(p.Settings), Policy: p.Settings, Follows: task.AllKeys &^ own.Keys}
		edit := effective.Edit{Policy: after, Patch: w.Set, Scope: effective.AllCopies}
		if len(w.Targets) > 0 {
			edit.Scope = effective.ItsShare
		}
		outcome, err := place.After(edit)
		if err != nil {
			return task.Layer{}, err
		}
		needed := task.AllKeys &^ outcome.Follows &^ keys
		values = values.With(needed, outcome.Settings.Settings)
		keys |= needed
	}
	return values.Layer(keys), nil
}
