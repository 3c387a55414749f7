package model

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
)

func TestKeptForMovedFiles_DeletedPart(t *testing.T) {
	raw := Part{Path: "raw", Share: btrfs.UUID{2}, Snapshot: btrfs.UUID{3}}
	excluded := raw
	excluded.Excluded = true
	with := func(record []Conversion, parts ...Part) Snapshot {
		return Snapshot{Share: btrfs.UUID{1}, Condition: Intact, Provenance: Provenance{ListsParts: true, Parts: parts, Conversions: record}}
	}
	record := []Conversion{{Folder: "raw", Share: raw.Share}}
	plain := with(nil)
	converted := with(record, raw)
	deleted := with(record)
	damaged := plain
	damaged.Condition = Damaged
	for name, c := range map[string]struct {
		history      []Snapshot
		hasOlderCopy bool
		want         []int
	}{
		"never copied":      {history: []Snapshot{plain, plain, converted, converted, deleted, deleted}, want: []int{1}},
		"never listed":      {history: []Snapshot{plain, deleted}, want: []int{0}},
		"record lost":       {history: []Snapshot{plain, converted, plain}, want: []int{0, 1}},
		"not deleted":       {history: []Snapshot{plain, converted, converted}, want: []int{0}},
		"damaged folder":    {history: []Snapshot{plain, damaged, deleted}, want: []int{0}},
		"folder released":   {history: []Snapshot{converted, deleted, plain}},
		"copied earlier":    {history: []Snapshot{plain, converted, deleted}, hasOlderCopy: true},
		"excluded first":    {history: []Snapshot{plain, converted, with(record, excluded), deleted}},
		"scratch subvolume": {history: []Snapshot{plain, with(nil, raw), plain}},
	} {
		place := NewHoldings()
		if c.hasOlderCopy {
			place.Add(Snapshot{Share: raw.Share, Lineage: raw.Share})
		}
		isNewest := func(i int) bool { return i == len(c.history)-1 }
		if got := place.KeptForMovedFiles(c.history, isNewest); !slices.Equal(got, c.want) {
			t.Errorf("%s: kept %v, want %v", name, got, c.want)
		}
	}
}

func TestKeptForConversions_RestoredPartStillLacksItsInnerPart(t *testing.T) {
	share, part, inner, restored := btrfs.UUID{1}, btrfs.UUID{2}, btrfs.UUID{3}, btrfs.UUID{4}
	place := NewHoldings()
	arrive := func(subvolume, lineage btrfs.UUID, record ...Conversion) Snapshot {
		p := Provenance{ListsParts: true, Conversions: record}
		s := Snapshot{Share: subvolume, Lineage: lineage, Condition: Intact, Provenance: p}
		place.Add(s)
		return s
	}
	for name, history := range map[string][]Snapshot{
		"the folder in the share": {arrive(share, share), arrive(share, share, Conversion{Folder: "raw", Share: part})},
		"the record in the part":  {arrive(part, part, Conversion{Folder: "2026", Share: inner}), arrive(restored, part)},
	} {
		if got := KeptForConversions(history, place); !slices.Equal(got, []int{0}) {
			t.Errorf("kept %v, want the snapshot with %s", got, name)
		}
	}
}
