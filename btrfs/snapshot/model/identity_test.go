package model

import (
	"testing"

	"btrmesh/btrfs"
)

func TestSnapshot_IsOfSameShare(t *testing.T) {
	of := func(subvolume, lineage, id byte) Snapshot {
		return Snapshot{Share: btrfs.UUID{subvolume}, Lineage: btrfs.UUID{lineage}, Provenance: Provenance{ID: btrfs.UUID{id}}}
	}
	for name, c := range map[string]struct {
		a, b Snapshot
		want bool
	}{
		"one ID, two lineages":           {of(1, 1, 1), of(2, 2, 1), true},
		"moved aside and protected":      {of(1, 1, 9), of(2, 1, 1), false},
		"earlier release, first lineage": {of(1, 1, 0), of(2, 2, 1), true},
		"earlier release, later lineage": {of(2, 2, 0), of(3, 2, 1), true},
		"unrelated":                      {of(1, 1, 0), of(2, 2, 2), false},
	} {
		if c.a.IsOfSameShare(c.b) != c.want || c.b.IsOfSameShare(c.a) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}
