package verify

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

func TestCountUnrelated(t *testing.T) {
	snapshot := func(share, lineage, parent byte) (s receive.Received) {
		s.ShareUUID = btrfs.UUID{share}
		s.Lineage = btrfs.UUID{lineage}
		s.Parent = btrfs.UUID{parent}
		return s
	}
	for name, c := range map[string]struct {
		verified receive.Received
		want     int
	}{
		"same share":               {snapshot('a', 0, 0), 0},
		"restored share":           {snapshot('b', 'a', 0), 0},
		"new share":                {snapshot('b', 0, 0), 1},
		"new share, with a parent": {snapshot('b', 0, 1), 0},
	} {
		if got := countUnrelated([]receive.Received{snapshot('a', 0, 0), c.verified}, c.verified); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
