package manifest

import (
	"context"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/setting"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Place is a [[place]] table: the settings that a pool or vault has of its own.
type Place struct {
	Line int
	To   string
	Set  task.Patch
}

func (p *Place) set(f field) error {
	switch f.key {
	case "to":
		p.To = f.text()
		return nil
	case "enabled":
		return f.unknown()
	}
	return f.setting(&p.Set, nil)
}

func (d *document) place(p state.Place, nameOf func(certs.ID) string) {
	d.table("place")
	put(d, "to", nameOf(p.ID.Appliance)+":"+p.ID.Pool)
	d.some(setting.Of(p.Settings.Keys), p.Settings.Values)
}

func (p *planner) planPlace(ctx context.Context, table Place) (step, error) {
	if table.To == "" || table.Set == (task.Patch{}) {
		return step{}, problem.Usage("a place needs the key to, and a setting.")
	}
	places, err := p.names.Targets([]string{table.To})
	if err != nil {
		return step{}, err
	}
	would, err := p.preview.SetPlace(places[0], table.Set)
	if err != nil {
		return step{}, err
	}
	return step{
		claims:    []claim{{kind: "place", name: would.Place.Pool, appliance: would.Place.Appliance}},
		unchanged: would.Unchanged, change: Change{Place: &would}, edits: would.Edits,
		execute: func() error { return p.Policies.SetPlace(ctx, would.Place, table.Set) },
	}, nil
}
