package nesting

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

func TestFallbacks_DeletedPart(t *testing.T) {
	raw := model.Part{Path: "raw", Share: btrfs.UUID{2}, Snapshot: btrfs.UUID{3}}
	excluded := raw
	excluded.Excluded = true
	with := func(record []model.Conversion, parts ...model.Part) model.Snapshot {
		return model.Snapshot{Share: btrfs.UUID{1}, Condition: model.Intact, Provenance: model.Provenance{ListsParts: true, Parts: parts, Conversions: record}}
	}
	record := []model.Conversion{{Folder: "raw", Share: raw.Share}}
	plain := with(nil)
	converted := with(record, raw)
	deleted := with(record)
	damaged := plain
	damaged.Condition = model.Damaged
	for name, c := range map[string]struct {
		history      []model.Snapshot
		hasOlderCopy bool
		want         []int
	}{
		"never copied":      {history: []model.Snapshot{plain, plain, converted, converted, deleted, deleted}, want: []int{1}},
		"never listed":      {history: []model.Snapshot{plain, deleted}, want: []int{0}},
		"record lost":       {history: []model.Snapshot{plain, converted, plain}, want: []int{0, 1}},
		"not deleted":       {history: []model.Snapshot{plain, converted, converted}, want: []int{0}},
		"damaged folder":    {history: []model.Snapshot{plain, damaged, deleted}, want: []int{0}},
		"folder released":   {history: []model.Snapshot{converted, deleted, plain}},
		"copied earlier":    {history: []model.Snapshot{plain, converted, deleted}, hasOlderCopy: true},
		"excluded first":    {history: []model.Snapshot{plain, converted, with(record, excluded), deleted}},
		"scratch subvolume": {history: []model.Snapshot{plain, with(nil, raw), plain}},
	} {
		place := NewHoldings()
		for _, s := range c.history {
			place.Add(s)
		}
		if c.hasOlderCopy {
			place.Add(model.Snapshot{Share: raw.Share, Lineage: raw.Share})
		}
		isNewest := func(i int) bool { return i == len(c.history)-1 }
		if got := place.Fallbacks(c.history, isNewest); !slices.Equal(got, c.want) {
			t.Errorf("%s: kept %v, want %v", name, got, c.want)
		}
	}
}

func TestFallbacks_RestoredPartStillLacksItsInnerPart(t *testing.T) {
	share, part, inner, restored := btrfs.UUID{1}, btrfs.UUID{2}, btrfs.UUID{3}, btrfs.UUID{4}
	place := NewHoldings()
	arrive := func(subvolume, lineage btrfs.UUID, record ...model.Conversion) model.Snapshot {
		p := model.Provenance{ListsParts: true, Conversions: record}
		s := model.Snapshot{Share: subvolume, Lineage: lineage, Condition: model.Intact, Provenance: p}
		place.Add(s)
		return s
	}
	for name, history := range map[string][]model.Snapshot{
		"the folder in the share": {arrive(share, share), arrive(share, share, model.Conversion{Folder: "raw", Share: part})},
		"the record in the part":  {arrive(part, part, model.Conversion{Folder: "2026", Share: inner}), arrive(restored, part)},
	} {
		if got := place.Fallbacks(history, func(i int) bool { return i == len(history)-1 }); !slices.Equal(got, []int{0}) {
			t.Errorf("kept %v, want the snapshot with %s", got, name)
		}
	}
}

func TestFallbacks_PartialRestorePoints(t *testing.T) {
	a := model.Part{Path: "a", Share: btrfs.UUID{2}, Snapshot: btrfs.UUID{12}}
	b := model.Part{Path: "b", Share: btrfs.UUID{3}, Snapshot: btrfs.UUID{13}}
	hollow := model.Part{Path: "c", Share: btrfs.UUID{4}, Snapshot: btrfs.UUID{14}} // its copy lacks an inner part
	late := func(p model.Part) model.Part { return model.Part{Path: p.Path, Share: p.Share} }
	pausedAt := func(sequence uint64) model.Part {
		return model.Part{Path: a.Path, Share: a.Share, Excluded: true, Paused: true, Sequence: sequence}
	}
	excluded := model.Part{Path: a.Path, Share: a.Share, Excluded: true}
	place := NewHoldings()
	place.Add(model.Snapshot{Origin: a.Snapshot, Share: a.Share, Provenance: model.Provenance{Sequence: 5}})
	place.Add(model.Snapshot{Origin: btrfs.UUID{22}, Share: a.Share, Provenance: model.Provenance{Sequence: 9}})
	place.Add(model.Snapshot{Origin: b.Snapshot, Share: b.Share})
	inner := model.Provenance{ListsParts: true, Parts: []model.Part{{Path: "d", Share: btrfs.UUID{5}}}}
	place.Add(model.Snapshot{Origin: hollow.Snapshot, Share: hollow.Share, Provenance: inner})
	for name, c := range map[string]struct {
		parts [][]model.Part
		last  int
		want  []int
	}{
		"a part has caught up":         {[][]model.Part{{a}, {late(a)}, {late(a)}, {a}}, 2, []int{0}},
		"the partial ones expire":      {[][]model.Part{{a}, {late(a)}, {late(a)}, {a}}, 1, nil},
		"parts are late in turn":       {[][]model.Part{{a, b}, {late(a), b}, {a, late(b)}}, 1, []int{0, 1}},
		"inner beside a lasting gap":   {[][]model.Part{{late(a)}, {late(a), hollow}, {late(a), late(hollow)}}, 1, []int{0, 1}},
		"paused without a change":      {[][]model.Part{{a}, {pausedAt(5)}}, 1, nil},
		"a later state is no stand-in": {[][]model.Part{{a}, {pausedAt(5)}, {pausedAt(7)}}, 1, []int{1}},
		"an exclusion is chosen":       {[][]model.Part{{a}, {excluded}}, 1, nil},
	} {
		var history []model.Snapshot
		for _, parts := range c.parts {
			record := model.Provenance{ListsParts: true, Parts: parts}
			history = append(history, model.Snapshot{Share: btrfs.UUID{1}, Condition: model.Intact, Provenance: record})
		}
		if got := place.Fallbacks(history, func(i int) bool { return i >= len(history)-c.last }); !slices.Equal(got, c.want) {
			t.Errorf("%s: kept %v, want %v", name, got, c.want)
		}
	}
}
