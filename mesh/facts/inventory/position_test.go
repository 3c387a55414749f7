package inventory

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

func TestCovers(t *testing.T) {
	share, otherShare, base := btrfs.UUID{1}, btrfs.UUID{2}, btrfs.UUID{4}
	position := model.Position{Subvolume: share, Origin: btrfs.UUID{3}, Sequence: 10, Exact: true, Transaction: 20}
	sent := func(sequence, transaction uint64) Task {
		return Task{Base: base, BasePosition: model.Position{Origin: base, Subvolume: share, Sequence: sequence, Transaction: transaction}}
	}
	cases := map[string]struct {
		held   Copy
		writer Task
		want   bool
	}{
		"same snapshot":              {Copy{Share: share, Snapshot: position.Origin}, Task{}, true},
		"same commit":                {Copy{Share: share, Snapshot: base, Sequence: 10, Exact: true}, Task{}, true},
		"same inexact commit":        {Copy{Share: share, Snapshot: base, Sequence: 10}, Task{}, false},
		"earlier commit":             {Copy{Share: share, Snapshot: base, Sequence: 9}, Task{}, false},
		"later commit":               {Copy{Share: share, Snapshot: base, Sequence: 11}, Task{}, true},
		"another subvolume":          {Copy{Share: otherShare, Snapshot: base, Sequence: 11}, Task{}, false},
		"restored subvolume":         {Copy{Share: otherShare, Snapshot: base, Forks: model.Forks{{Share: share, Sequence: 10}}}, Task{}, true},
		"nothing known":              {Copy{Share: share}, Task{}, false},
		"no sequence, taken later":   {Copy{Share: share, Snapshot: base}, sent(10, 21), true},
		"no sequence, taken earlier": {Copy{Share: share, Snapshot: base}, sent(10, 19), false},
		"no sequence, base is lost":  {Copy{Share: share, Snapshot: btrfs.UUID{5}}, sent(11, 21), false},
		"no origin":                  {Copy{Share: share}, sent(11, 21), false},
	}
	for name, c := range cases {
		inv := Of(Member{Tasks: []Task{c.writer}})
		for _, c.held.AsOf = range []time.Time{{}, time.Unix(1<<32, 0)} {
			if got := inv.Covers(c.held, position); got != c.want {
				t.Errorf("%s: Covers = %t, want %t", name, got, c.want)
			}
		}
	}
}
