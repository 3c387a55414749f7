package model

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
)

func TestKeptForMissingParts_DeletedPart(t *testing.T) {
	raw := Part{Path: "raw", Share: btrfs.UUID{2}, Snapshot: btrfs.UUID{3}}
	excluded := raw
	excluded.Excluded = true
	with := func(converted []string, parts ...Part) Snapshot {
		return Snapshot{Share: btrfs.UUID{1}, Condition: Intact, Provenance: Provenance{ListsParts: true, Parts: parts, Converted: converted}}
	}
	plain := with(nil)
	converted := with([]string{"raw"}, raw)
	for name, c := range map[string]struct {
		history      []Snapshot
		hasOlderCopy bool
		want         []int
	}{
		"never copied":      {history: []Snapshot{plain, plain, converted, converted, plain, plain}, want: []int{1, 3}},
		"pruned again":      {history: []Snapshot{plain, converted, plain}, want: []int{0, 1}},
		"not deleted":       {history: []Snapshot{plain, converted, converted}, want: []int{0}},
		"copied earlier":    {history: []Snapshot{plain, converted, plain}, hasOlderCopy: true},
		"excluded first":    {history: []Snapshot{plain, converted, with([]string{"raw"}, excluded), plain}},
		"scratch subvolume": {history: []Snapshot{plain, with(nil, raw), plain}},
	} {
		isNewest := func(i int) bool { return i == len(c.history)-1 }
		has := func(p Part) bool { return c.hasOlderCopy && p.Snapshot.IsZero() }
		if got := KeptForMissingParts(c.history, isNewest, has); !slices.Equal(got, c.want) {
			t.Errorf("%s: kept %v, want %v", name, got, c.want)
		}
	}
}
