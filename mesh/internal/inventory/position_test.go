package inventory

import (
	"testing"
	"time"

	"btrmesh/btrfs"
)

func TestIsBehind(t *testing.T) {
	share, otherShare := btrfs.UUID{1}, btrfs.UUID{2}
	position := Position{Share: share, Snapshot: btrfs.UUID{3}, Sequence: 10, At: time.Unix(1000, 0)}
	earlier, later := position.At.Add(-time.Minute), position.At.Add(time.Minute)
	cases := map[string]struct {
		held Copy
		want bool
	}{
		"same snapshot":              {Copy{Share: share, Snapshot: position.Snapshot, AsOf: earlier}, false},
		"same commit, earlier time":  {Copy{Share: share, Sequence: 10, AsOf: earlier}, true},
		"same commit, later time":    {Copy{Share: share, Sequence: 10, AsOf: later}, false},
		"earlier commit, later time": {Copy{Share: share, Sequence: 9, AsOf: later}, true},
		"later commit, earlier time": {Copy{Share: share, Sequence: 11, AsOf: earlier}, false},
		"no sequence, earlier time":  {Copy{Share: share, AsOf: earlier}, true},
		"no sequence, later time":    {Copy{Share: share, AsOf: later}, false},
		"another subvolume":          {Copy{Share: otherShare, Sequence: 11, AsOf: earlier}, true},
		"nothing known":              {Copy{Share: share}, true},
	}
	for name, c := range cases {
		if got := Of().IsBehind(c.held, position); got != c.want {
			t.Errorf("%s: IsBehind = %t, want %t", name, got, c.want)
		}
	}
}
