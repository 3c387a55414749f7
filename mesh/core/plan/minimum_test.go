package plan

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
)

func TestParseMinimum_KeepsByAge(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name, rules string
		days        []int // before now, oldest first
		jumpsBefore int   // the snapshot from which the source's clock is in a new era; 0: none
		want        []int
	}{
		{"a thinned history", "30d", []int{150, 120, 90, 60, 42, 35, 28, 14, 1, 0}, 0, []int{35, 28, 14, 1, 0}},
		{"a duration adds no count", "7d", []int{35, 28, 21, 14, 7, 0}, 0, []int{14, 7, 0}},
		{"a count", "last=3", []int{35, 28, 21, 14, 7, 0}, 0, []int{14, 7, 0}},
		{"a short history", "30d", []int{20, 10, 0}, 0, []int{20, 10, 0}},
		{"a share that has not changed for long", "30d", []int{300, 200, 110, 100}, 0, []int{200, 110, 100}},
		{"a clock that jumped ahead", "30d", []int{250, 240, 220, 210, 200, 0}, 5, []int{240, 220, 210, 200, 0}},
		{"a snapshot from the future", "30d", []int{90, 60, 30, -2}, 0, []int{90, 60, 30, -2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			keep, err := ParseMinimum(c.rules)
			if err != nil {
				t.Fatal(err)
			}
			snapshots := make([]Snapshot, len(c.days))
			for i, age := range c.days {
				snapshots[i] = Snapshot{UUID: btrfs.UUID{1, byte(i)}, CTransID: uint64(i), Taken: now.Add(-time.Duration(age) * day), ReadOnly: true, Era: 1}
				if c.jumpsBefore > 0 && i >= c.jumpsBefore {
					snapshots[i].Era = 2
				}
			}
			var kept []int
			for i, v := range Retain(keep, snapshots, nil, now) {
				if v.Keep {
					kept = append(kept, c.days[i])
				}
			}
			if !slices.Equal(kept, c.want) {
				t.Errorf("kept %v, want %v", kept, c.want)
			}
		})
	}
}
