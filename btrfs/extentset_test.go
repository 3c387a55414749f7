package btrfs

import "testing"

func TestExtentSet_RemembersAcrossGrowth(t *testing.T) {
	const sector, count = 4096, 2 * maxFewExtents
	var set extentSet
	for i := range uint64(count) {
		if set.add((i + 1) * sector) {
			t.Fatalf("extent %d is new, but was taken for known", i)
		}
	}
	known := 0
	for i := range uint64(count) {
		if set.add((i + 1) * sector) {
			known++
		}
	}
	if known < count*95/100 {
		t.Errorf("%d of %d extents are remembered", known, count)
	}
}
