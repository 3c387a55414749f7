package catalog

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

func TestIntoBin_LimitsTheBinsAndShortensNone(t *testing.T) {
	dayOf := func(n int) time.Time { return time.Date(2027, 1, n, 0, 0, 0, 0, time.UTC) }
	var bins []receive.Bin
	for i := range maxBins {
		bins = append(bins, receive.Bin{Day: dayOf(2 * i), UUID: btrfs.UUID{1, byte(i)}})
	}
	for name, c := range map[string]struct {
		bins         []receive.Bin
		day, wantDay int
		want         receive.Bin
	}{
		"its own day":         {bins, 4, 4, bins[2]},
		"a new day":           {bins[:3], 3, 3, receive.Bin{}},
		"too many, and older": {bins, 3, 4, bins[2]},
		"too many, and newer": {bins, 100, 100, bins[maxBins-1]},
	} {
		if got := intoBin(receive.Batch{Day: dayOf(c.day)}, c.bins); got.Into != c.want || !got.Day.Equal(dayOf(c.wantDay)) {
			t.Errorf("%s: got the bin of %s for %s", name, got.Into.Day, got.Day)
		}
	}
}
