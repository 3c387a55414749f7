package setting

import (
	"testing"
	"time"

	"btrmesh/mesh/core/plan"
	"btrmesh/state/task"
)

// keptAfterRuns prunes after every run, as a task does.
func keptAfterRuns(t *testing.T, policy string, first, now time.Time, next func(time.Time) time.Time) []plan.Snapshot {
	t.Helper()
	keep, err := plan.ParseKeep(policy)
	if err != nil {
		t.Fatal(err)
	}
	var kept []plan.Snapshot
	for at := first; !at.After(now); at = next(at) {
		_, offset := at.Zone()
		verdicts := plan.Retain(keep, append(kept, plan.Snapshot{Taken: at, UTCOffset: offset, ReadOnly: true}), nil, at)
		kept = nil
		for _, v := range verdicts {
			if v.Keep {
				kept = append(kept, v.Snapshot)
			}
		}
	}
	return kept
}

func TestOutlook_EqualsPruningAfterEveryRun(t *testing.T) {
	now := time.Date(2026, 12, 17, 15, 9, 0, 0, time.FixedZone("IST", 5*3600+1800))
	const day = 24 * time.Hour
	for _, c := range []struct {
		policy   string
		settings task.Settings
		length   time.Duration
	}{
		{"2", task.Settings{EverySeconds: 300}, day},
		{"last=24,hourly=24,daily=2", task.Settings{EverySeconds: 300}, 3 * day},
		{plan.DefaultKeep().String(), task.Settings{EverySeconds: 6 * 3600}, 200 * day},
		{"daily=7,yearly=3", task.Settings{EverySeconds: 5 * 24 * 3600}, 1500 * day},
		{"hourly=30,weekly=6,monthly=3", task.Settings{Schedule: "30 2,14 * * mon-fri"}, 120 * day},
	} {
		first := now.Add(-c.length)
		next := func(at time.Time) time.Time { return at.Add(time.Duration(c.settings.EverySeconds) * time.Second) }
		if c.settings.Schedule != "" {
			calendar, err := plan.ParseCalendar(c.settings.Schedule)
			if err != nil {
				t.Fatal(err)
			}
			next = calendar.Next
			first = next(first)
		}
		want := keptAfterRuns(t, c.policy, first, now, next)
		got, err := Outlook(c.policy, c.settings, now)
		if err != nil || got.Snapshots != len(want) || !got.Oldest.Equal(want[0].Taken) || got.Truncated {
			t.Errorf("%s: %+v, %v; want %d snapshots since %s", c.policy, got, err, len(want), want[0].Taken)
		}
	}
}

func TestOutlook_StopsAfterACentury(t *testing.T) {
	now := time.Date(2026, 12, 17, 15, 9, 0, 0, time.UTC)
	got, err := Outlook("yearly=9999", task.Settings{Schedule: "0 2 * * *"}, now)
	if err != nil || !got.Truncated || got.Snapshots != outlookYears+1 {
		t.Errorf("%+v, %v", got, err)
	}
}
