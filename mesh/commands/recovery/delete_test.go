package recovery

import (
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/state/task"
)

func TestNeededBy(t *testing.T) {
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close() //nolint:errcheck // in memory
	svc := New(Deps{Store: store, Runs: runs.NewSet()})
	r := inventory.Replica{
		ID:        inventory.ReplicaID{Source: certs.ID{1}, Holder: certs.ID{2}, Key: "photos"},
		Snapshots: make([]receive.Received, 1),
	}
	asked := time.Unix(100, 0)
	source := func(at time.Time, phase task.Phase, target certs.ID) inventory.Member {
		writer := inventory.Task{Phase: phase, Share: inventory.ShareID{Appliance: r.ID.Source}, Target: target, Key: "photos"}
		return inventory.Member{ID: r.ID.Source, At: at, Tasks: []inventory.Task{writer}}
	}
	for name, c := range map[string]struct {
		source inventory.Member
		needed bool
	}{
		"active task":            {source(asked, task.Active, r.ID.Holder), true},
		"disabled task":          {source(asked, task.Disabled, r.ID.Holder), false},
		"task to another target": {source(asked, task.Active, certs.ID{3}), false},
		"outdated report":        {source(asked.Add(-time.Second), task.Disabled, r.ID.Holder), true},
		"source removed":         {inventory.Member{}, false},
	} {
		if err := svc.neededBy(r, inventory.Of(c.source), asked); (err != nil) != c.needed {
			t.Errorf("%s: %v", name, err)
		}
	}
}
