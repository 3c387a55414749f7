package tasks

import (
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/state/task"
)

func TestPlanRelay(t *testing.T) {
	source := certs.ID{1}
	listing := func(parts ...model.Part) model.Provenance { return model.Provenance{ListsParts: true, Parts: parts} }
	replica := func(name string, share byte, recorded model.Provenance) (r inventory.Replica) {
		r.Share = name
		r.ID.Source = source
		r.Entries = []catalog.Entry{{Share: btrfs.UUID{share}, Provenance: recorded}}
		return r
	}
	relaying := func(name, with string, phase task.Phase) []state.Task {
		return []state.Task{{Share: name + "@a", ReceivedFrom: source, RelaysParts: true, RelayedWith: with, Phase: phase}}
	}
	raw := model.Part{Path: "renamed", Share: btrfs.UUID{2}}
	for name, test := range map[string]struct {
		root  model.Provenance
		tasks []state.Task
		want  string
	}{
		"new":             {listing(raw), nil, "add p/raw, add p/raw/deep"},
		"earlier release": {model.Provenance{}, nil, "add p/raw, add p/raw/deep"},
		"followed":        {listing(raw), relaying("p/raw", "p", task.Active), "add p/raw/deep"},
		"back again":      {listing(raw), relaying("p/raw", "p", task.Archived), "add p/raw/deep, resume p/raw"},
		"owner archived":  {listing(raw), relaying("p/raw", "", task.Archived), ""},
		"deleted":         {listing(), relaying("p/raw", "p", task.Active), "archive p/raw"},
		"owner's deleted": {listing(), relaying("p/raw", "", task.Active), ""},
		"excluded":        {listing(model.Part{Share: raw.Share, Excluded: true}), relaying("p/raw", "p", task.Active), "archive p/raw"},
		"not received":    {listing(model.Part{Share: btrfs.UUID{9}}), nil, ""},
	} {
		plan := planRelay(relaying("p", "", task.Active)[0], test.tasks, []inventory.Replica{
			replica("p", 1, test.root), replica("p/raw", 2, listing(model.Part{Share: btrfs.UUID{3}})),
			replica("p/raw/deep", 3, listing(raw)), // a cycle
		})
		var steps []string
		for _, r := range plan.add {
			steps = append(steps, "add "+r.Share)
		}
		for _, follower := range plan.resume {
			steps = append(steps, "resume "+follower.Received())
		}
		for _, follower := range plan.archive {
			steps = append(steps, "archive "+follower.Received())
		}
		if got := strings.Join(steps, ", "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
