package model

import "testing"

func TestAlarm_OverlapsAndRepeats(t *testing.T) {
	onSource := Alarm{PinnedAt: Point{Sequence: 3}, SeenAt: Point{Sequence: 5}}
	for name, c := range map[string]struct {
		pinned, seen      uint64
		overlaps, repeats bool
	}{
		"same":       {3, 5, true, true},
		"slow place": {1, 9, true, true},
		"its start":  {1, 4, true, false},
		"earlier":    {1, 3, false, false},
		"later":      {5, 6, false, false},
		"unknown":    {0, 0, false, false},
	} {
		a := Alarm{PinnedAt: Point{Sequence: c.pinned}, SeenAt: Point{Sequence: c.seen}}
		if a.Overlaps(onSource) != c.overlaps || a.Repeats(onSource) != c.repeats {
			t.Errorf("%s: overlaps is %t, repeats is %t", name, a.Overlaps(onSource), a.Repeats(onSource))
		}
	}
}
