package setting

import (
	"testing"
	"time"

	"btrmesh/state/task"
)

func TestOutlook_DurationReachesBackThatFar(t *testing.T) {
	for policy, back := range map[string]struct{ months, hours int }{
		"1h": {0, 1}, "48h": {0, 48}, "1 day": {0, 24}, "30d": {0, 720}, "1 week": {0, 168}, "2w": {0, 336},
		"1 month": {1, 0}, "6mo": {6, 0}, "1 year": {12, 0}, "10 years": {120, 0}, "monthly=2, 1y": {12, 0},
	} {
		for day := 1; day < 400; day += 5 {
			now := time.Date(2024, 1, day, 0, 1, 0, 0, time.UTC) // it starts with the first minute of every period
			want := now.AddDate(0, -back.months, 0).Add(-time.Duration(back.hours) * time.Hour)
			got, err := Outlook(policy, task.Settings{EverySeconds: 60}, now)
			if err != nil || got.Oldest.After(want) || got.Snapshots < 24 || got.Snapshots > 100 {
				t.Fatalf("on %v, %s keeps %+v: %v", now, policy, got, err)
			}
		}
	}
}
