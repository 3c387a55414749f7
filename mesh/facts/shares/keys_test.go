package shares

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/state"
)

func TestMerge_DatesAMoveBeforeTheFirstSnapshotOfTheNewDaemon(t *testing.T) {
	paths := []string{"identity.key"}
	moved := Keys{current: []state.KeyPlace{{Subvolume: btrfs.UUID{2}, Paths: paths}}}
	second := time.Unix(1e9, 0)
	for _, start := range []time.Time{second, second.Add(400 * time.Millisecond)} {
		left := moved.merge([]state.KeyPlace{{Subvolume: btrfs.UUID{1}, Paths: paths}}, start)[0].LeftAt
		if !second.After(left) {
			t.Errorf("after a start at %s, a snapshot of that second counts as older than the move at %s", start, left)
		}
		if earlier := second.Add(-time.Millisecond); earlier.After(left) {
			t.Errorf("after a start at %s, a snapshot of %s counts as newer than the move at %s", start, earlier, left)
		}
	}
}
