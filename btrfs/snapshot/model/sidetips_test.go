package model

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
)

func TestSideTips_FindsBranchesThatNoRestoreHasLeft(t *testing.T) {
	state := func(subvolume, sequence byte, forks ...Fork) Snapshot {
		return Snapshot{
			Origin: btrfs.UUID{subvolume, sequence}, Share: btrfs.UUID{subvolume}, Condition: Intact,
			Provenance: Provenance{Version: ProvenanceVersion, Sequence: uint64(sequence), Forks: forks},
		}
	}
	const home, spare = 1, 2
	first := state(home, 1)
	restored := ForksOfRestore(first, nil)
	onSpare := state(spare, 8, restored...)
	for name, test := range map[string]struct {
		history []Snapshot
		want    []int
	}{
		"one subvolume":            {[]Snapshot{first, state(home, 2)}, nil},
		"recovered":                {[]Snapshot{first, onSpare}, nil},
		"taken back":               {[]Snapshot{first, state(spare, 7, restored...), onSpare, state(home, 2)}, []int{2}},
		"taken back unchanged":     {[]Snapshot{onSpare, first}, []int{0}},
		"failed back":              {[]Snapshot{first, onSpare, state(home, 2, Forks{}.Joining(onSpare)...)}, nil},
		"abandoned, with an alarm": {[]Snapshot{first, state(home, 2), onSpare}, nil},
	} {
		if got := SideTips(test.history); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
