package model

import (
	"testing"
	"time"

	"btrmesh/btrfs"
)

func TestChecks_NeverClaimALaterTime(t *testing.T) {
	for _, count := range []int{1, maxListedChecks, 3 * maxListedChecks} {
		var all []Check
		for i := range count {
			all = append(all, Check{Share: btrfs.UUID{byte(i)}, AsOf: time.Unix(int64(1000-i), 0)})
		}
		summary := SummarizeChecks(all)
		for i, check := range all {
			got := summary.AsOf(check.Share)
			if got.IsZero() || got.After(check.AsOf) || (i < maxListedChecks && !got.Equal(check.AsOf)) {
				t.Errorf("of %d checks, that of %s is summarized as %s", count, check.AsOf, got)
			}
		}
	}
}
