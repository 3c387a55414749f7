package restore

import (
	"slices"
	"testing"
)

func TestTightest(t *testing.T) {
	rare := alarmIn(1, 1, 9, 1, 9)
	halfSeen := alarmIn(2, 5, 6, 5, 6)
	halfSeen.Lost = 50
	for name, c := range map[string]struct {
		first, second Bound
		want          []int
	}{
		"a frequent place tightens a rare one": {rare, alarmIn(2, 5, 6, 4, 5, 6), []int{5}},
		"a later attack":                       {rare, alarmIn(2, 11, 12, 10, 11, 12), []int{1, 11}},
		"the same place":                       {rare, alarmIn(1, 5, 6, 4, 5, 6), []int{1, 5}},
		"the frequent place is offline":        {rare, alarmIn(2, 5, 6), []int{1, 5}},
		"the rare place is offline":            {alarmIn(1, 1, 9), alarmIn(2, 5, 6, 4, 5, 6), []int{5}},
		"a first copy during the attack":       {rare, halfSeen, []int{1, 5}},
	} {
		got := Tightest([]Bound{c.first, c.second})
		if !slices.EqualFunc(got, c.want, func(b Bound, n int) bool { return b.Snapshot == nameAt(n) }) {
			t.Errorf("%s: got %+v, want hours %v", name, got, c.want)
		}
	}
}
