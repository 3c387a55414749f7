package pools

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/stream/wire"
)

func TestRoom_EnforcesReserveAndQuota(t *testing.T) {
	pool := btrfs.Space{Total: 1000, Free: 500} // of which 50 are the reserve
	for name, c := range map[string]struct {
		estimate    int64
		quota, used uint64
		want        wire.RefusalCode
	}{
		"fits":               {450, 0, 0, ""},
		"into the reserve":   {451, 0, 0, wire.NoSpace},
		"unknown size":       {0, 0, 0, ""},
		"nonsense":           {-1, 0, 0, ""},
		"up to the quota":    {40, 100, 60, ""},
		"beyond the quota":   {41, 100, 60, wire.QuotaExceeded},
		"quota was lowered":  {0, 100, 101, wire.QuotaExceeded},
		"quota before space": {10_000, 100, 0, wire.QuotaExceeded},
		"an enormous quota":  {451, 1 << 63, 0, wire.NoSpace},
		"an enormous amount": {1<<63 - 1, 0, 0, wire.NoSpace},
	} {
		refusal := Room{Space: pool, Quota: c.quota, Used: c.used}.Refuse(c.estimate)
		if refusal == nil && c.want != "" || refusal != nil && refusal.Code != c.want {
			t.Errorf("%s: %v, want %s", name, refusal, c.want)
		}
	}
}

func TestReserve_FivePercentUpToTenGiB(t *testing.T) {
	for total, want := range map[uint64]uint64{0: 0, 99: 0, 1000: 50, 100 << 30: 5 << 30, 4 << 40: 10 << 30} {
		if got := Reserve(btrfs.Space{Total: total}); got != want {
			t.Errorf("reserve of %d is %d, want %d", total, got, want)
		}
	}
}
