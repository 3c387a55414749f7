package say

import (
	"testing"

	"btrmesh/mesh/core/control"
)

func TestSuggestsDeletions_OnlyWhereSpaceIsShort(t *testing.T) {
	for name, c := range map[string]struct {
		place control.PoolSpace
		want  bool
	}{
		"half empty":           {control.PoolSpace{SizeBytes: 1000, FreeBytes: 500, GrowthBytesPerDay: 1}, false},
		"nearly full":          {control.PoolSpace{SizeBytes: 1000, FreeBytes: 90}, true},
		"full within a month":  {control.PoolSpace{SizeBytes: 1000, FreeBytes: 500, GrowthBytesPerDay: 20}, true},
		"it has refused a run": {control.PoolSpace{SizeBytes: 1000, FreeBytes: 90, MissingBytes: 400}, false},
		"bucket":               {control.PoolSpace{}, false},
	} {
		if got := SuggestsDeletions(c.place); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
