package restore

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
)

func TestLastBeforePart_IgnoresTheClock(t *testing.T) {
	part := state.Task{ShareUUID: btrfs.UUID{2}, AddedInside: btrfs.UUID{1}, AddedGeneration: 5}
	listed := hourly(3, 4, 6, 7)
	listed[2].Provenance.Parts = []model.Part{{Path: "raw", Share: part.ShareUUID}}
	recovered := hourly(4, 1)
	recovered[1].Share = btrfs.UUID{3}
	for name, c := range map[string]struct {
		history []model.Snapshot
		want    int
	}{
		"a snapshot lists the part": {listed, 4},
		"none since the conversion": {hourly(3, 4), 4},
		"before and after the part": {hourly(3, 7), 3},
		"only after its deletion":   {hourly(7), 0},
		"a new disk starts over":    {recovered, 4},
	} {
		for _, clock := range []int{0, 5, 23} {
			part.Created = hour(clock)
			if got := lastBeforePart(c.history, part); got != nameAt(c.want) {
				t.Errorf("%s, task added at %d:00: got %q, want %q", name, clock, got, nameAt(c.want))
			}
		}
	}
}
