package restore

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
)

func TestSavedStates_SparesTheSnapshotsOfRuns(t *testing.T) {
	first, last := btrfs.UUID{1}, btrfs.UUID{2}
	recorded := model.Provenance{Version: model.ProvenanceVersion}
	savedPin := []model.Pin{{Kind: model.PinManual, Note: model.NoteSavedState + "rollback"}}
	for name, c := range map[string]struct {
		first, last model.Provenance
		pins        []model.Pin
		holder      string
		base        btrfs.UUID
		want        bool
	}{
		"taken by a run":         {first: recorded, last: recorded},
		"pinned by the owner":    {first: recorded, last: recorded, pins: []model.Pin{{Kind: model.PinManual}}},
		"pinned by a rollback":   {first: recorded, last: recorded, pins: savedPin, want: true},
		"reused by a run":        {first: recorded, last: recorded, pins: savedPin, base: last},
		"killed before its pin":  {first: recorded, want: true},
		"unrecorded but waiting": {first: recorded, holder: catalog.BacklogHolder("photos")},
		"from an early release":  {},
	} {
		own := []catalog.Entry{
			{Origin: first, Local: first, Provenance: c.first},
			{Origin: last, Local: last, Provenance: c.last, Pins: c.pins, Source: btrfs.Snapshot{Tasks: []string{c.holder}}},
		}
		saved := savedStates(own, []state.Task{{Base: c.base}})
		if saved[first] || saved[last] != c.want {
			t.Errorf("%s: saved = %v, want the last one: %t", name, saved, c.want)
		}
	}
}
