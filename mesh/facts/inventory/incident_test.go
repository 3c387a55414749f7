package inventory

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

func TestCopy_Settles(t *testing.T) {
	share := btrfs.UUID{1}
	guard := model.GuardSetting{Threshold: 30}
	later := time.Unix(1, 0)
	for name, c := range map[string]struct {
		copy Copy
		want bool
	}{
		"acknowledged":         {Copy{Guard: guard, Acknowledged: model.Point{Share: share, Sequence: 5}}, true},
		"acknowledged earlier": {Copy{Guard: guard, Acknowledged: model.Point{Share: share, Sequence: 4}}, false},
		"another subvolume":    {Copy{Guard: guard, Acknowledged: model.Point{Share: btrfs.UUID{2}, Sequence: 5}}, false},
		"only received":        {Copy{Guard: guard, Share: share, Sequence: 5, ObservedAt: later}, false},
		"not yet reported":     {Copy{Share: share, Sequence: 5}, false},
	} {
		alarm := model.Alarm{SeenAt: model.Point{Share: share, Sequence: 5}}
		if got := c.copy.settles(alarm, Task{Share: ShareID{Subvolume: share}}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestCopy_SettlesAcrossSwaps(t *testing.T) {
	writer := Task{Share: ShareID{Subvolume: btrfs.UUID{4}}, Former: []btrfs.UUID{{3}, {2}, {1}}}
	alarm := model.Alarm{SeenAt: model.Point{Share: btrfs.UUID{2}, Sequence: 5}}
	for subvolume, want := range map[btrfs.UUID]bool{{1}: false, {2}: false, {3}: true, {4}: true, {9}: false} {
		c := Copy{Guard: model.GuardSetting{Threshold: 30}, Acknowledged: model.Point{Share: subvolume, Sequence: 4}}
		if got := c.settles(alarm, writer); got != want {
			t.Errorf("acknowledged in subvolume %d: got %t", subvolume[0], got)
		}
	}
}
