package retention

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/plan"
)

func TestOnTarget(t *testing.T) {
	type snapshot struct {
		share, lineage byte
		transaction    uint64
	}
	cases := map[string]struct {
		snapshots []snapshot
		want      string
	}{
		"one share":       {[]snapshot{{1, 0, 1}, {1, 0, 2}, {1, 0, 3}}, "[[] [last] [base last]]"},
		"rolled back":     {[]snapshot{{1, 0, 1}, {2, 1, 2}, {3, 1, 3}}, "[[] [last] [base last]]"},
		"disk replaced":   {[]snapshot{{1, 0, 900}, {2, 1, 1}, {2, 1, 2}}, "[[] [last] [base last]]"},
		"unrelated share": {[]snapshot{{1, 0, 1}, {2, 0, 2}, {2, 0, 3}, {2, 0, 4}}, "[[earlier share] [] [last] [base last]]"},
	}
	for name, c := range cases {
		var replica receive.Replica
		for i, s := range c.snapshots {
			got := receive.Received{ReadOnly: true}
			got.Snapshot, got.CTransID = btrfs.UUID{byte(i + 1)}, s.transaction
			got.ShareUUID, got.Lineage = btrfs.UUID{s.share}, btrfs.UUID{s.lineage}
			replica.Snapshots = append(replica.Snapshots, got)
		}
		base := btrfs.UUID{byte(len(c.snapshots))}
		if got := fmt.Sprint(OnTarget(replica, plan.Keep{Last: 2}, base, Protections{}, time.Unix(1, 0))); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
