package restore

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/replication/places"
)

func TestIntactCopiesOf_AcceptsOnlyRecordedEqualContent(t *testing.T) {
	damaged := model.Snapshot{
		Origin: btrfs.UUID{1}, Share: btrfs.UUID{9}, Condition: model.Damaged, Provenance: model.Provenance{Version: 1, Sequence: 7},
	}
	for name, c := range map[string]struct {
		change func(*model.Snapshot)
		want   int
	}{
		"equal content":    {func(*model.Snapshot) {}, 1},
		"other content":    {func(s *model.Snapshot) { s.Provenance.Sequence = 8 }, 0},
		"other subvolume":  {func(s *model.Snapshot) { s.Share = btrfs.UUID{8} }, 0},
		"guessed sequence": {func(s *model.Snapshot) { s.Provenance.Version = 0 }, 0},
		"suspect":          {func(s *model.Snapshot) { s.Condition = model.Suspect }, 0},
	} {
		other := damaged
		other.Origin = btrfs.UUID{2}
		other.Condition = model.Intact
		c.change(&other)
		f := &Finder{Shelves: []*Shelf{{Snapshots: []places.Snapshot{{Snapshot: damaged}, {Snapshot: other}}}}}
		if got := f.intactCopiesOf(damaged); len(got) != c.want {
			t.Errorf("%s: %d copies, want %d", name, len(got), c.want)
		}
	}
}
