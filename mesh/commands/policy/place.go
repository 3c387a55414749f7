package policy

import (
	"context"
	"maps"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/setting"
	"btrmesh/state"
	"btrmesh/state/task"
)

// PlaceChange is the result of giving a place settings of its own.
type PlaceChange struct {
	Place     state.PolicyTarget
	Unchanged bool
	Edits     []snapshots.Edit // of existing tasks
}

// SetPlace gives a place settings of its own, even if it has no copy yet. Copies keep their exceptions.
func (svc *Service) SetPlace(ctx context.Context, place state.PolicyTarget, patch task.Patch) error {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return err
	}
	defer done()
	d, revisions, err := r.planPlace(place, patch)
	if err != nil {
		return err
	}
	_, err = svc.commit(&r, d, revisions, false)
	return err
}

// SetPlace is a dry run of Service.SetPlace. Later calls of the preview take its result into account.
func (p *Preview) SetPlace(place state.PolicyTarget, patch task.Patch) (PlaceChange, error) {
	r := records{policies: slices.Collect(maps.Values(p.policies)), places: p.places}
	for _, name := range slices.Sorted(maps.Keys(p.tasks)) {
		r.tasks = append(r.tasks, p.tasks[name]...)
	}
	d, revisions, err := r.planPlace(place, patch)
	if err != nil {
		return PlaceChange{}, err
	}
	change := PlaceChange{Place: place, Unchanged: d.places[place] == p.places[place], Edits: editsOf(revisions)}
	p.places[place] = d.places[place]
	for _, revision := range revisions {
		own := p.tasks[revision.Task.Policy]
		revision.Outcome.AssignTo(&own[slices.IndexFunc(own, func(t state.Task) bool { return t.Name == revision.Task.Name })])
	}
	return change, nil
}

func (r records) planPlace(place state.PolicyTarget, patch task.Patch) (draft, []tasks.Revision, error) {
	if place.Pool == "" {
		return draft{}, nil, problem.Usage("a place is a vault or APPLIANCE:POOL.")
	}
	valid := setting.Defaults(false) // stands in for the policies
	valid.EverySeconds = defaultEverySeconds
	own := r.places[place]
	values := patch.Apply(own.Over(valid))
	if err := setting.Check(&values); err != nil {
		return draft{}, nil, err
	}
	if err := setting.CheckPlace(values, place.Pool); err != nil {
		return draft{}, nil, err
	}
	d := draft{places: map[state.PolicyTarget]task.Layer{place: values.Layer(own.Keys | patch.Keys())}}
	revisions, err := r.plan(d)
	return d, revisions, err
}
