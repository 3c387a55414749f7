package model

import (
	"testing"
	"time"

	"btrmesh/btrfs"
)

func TestCountdown_CountsOnlyWhileAllSharesAreCurrent(t *testing.T) {
	const day = 24 * time.Hour
	start := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		interval  time.Duration
		currentAt func(elapsed time.Duration) time.Duration // since start
		clock     func(elapsed time.Duration) time.Duration // nil if it is right
		least     time.Duration                             // for which a file that is deleted at start lasts
		most      time.Duration
	}{
		"all current": {currentAt: func(d time.Duration) time.Duration { return d }, least: 30 * day, most: 32 * day},
		"behind for 40 days": {least: 70 * day, most: 72 * day, currentAt: func(d time.Duration) time.Duration {
			if d < 40*day {
				return 0
			}
			return d
		}},
		"a weekly share": {
			interval: 7 * day, currentAt: func(d time.Duration) time.Duration { return d.Truncate(7 * day) }, least: 37 * day, most: 50 * day,
		},
		"a year ahead for a day": {least: 30 * day, most: 34 * day, clock: func(d time.Duration) time.Duration {
			if 5*day <= d && d < 6*day {
				return d + 365*day
			}
			return d
		}},
		"a year behind for a day": {least: 30 * day, most: 40 * day, clock: func(d time.Duration) time.Duration {
			if 5*day <= d && d < 6*day {
				return d - 365*day
			}
			return d
		}},
	} {
		var countdown Countdown
		var lasted time.Duration
		for ; countdown.Horizon(DeletedFilesLast).Before(start) && lasted < 100*day; lasted += time.Hour {
			now := start.Add(lasted)
			var asOf time.Time
			if c.clock != nil {
				now = start.Add(c.clock(lasted))
				asOf = now
			} else {
				asOf = start.Add(c.currentAt(lasted))
			}
			countdown, _ = countdown.Advance(asOf, now, c.interval)
		}
		if lasted < c.least || lasted > c.most {
			t.Errorf("%s: the file lasted %s, want %s to %s", name, lasted, c.least, c.most)
		}
	}
}

func TestParseBatchName_ReadsThePositionOfItsSnapshot(t *testing.T) {
	for _, taken := range []time.Time{time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC), time.Date(2027, 1, 1, 12, 0, 0, 5e6, time.UTC)} {
		s := Snapshot{Share: btrfs.UUID{7}, Taken: taken, Provenance: Provenance{Sequence: 42}}
		got, isBatch := ParseBatchName(BatchName(s))
		if !isBatch || got.Point() != s.Point() || got.Name != btrfs.SnapshotName(taken) {
			t.Errorf("%s: got %+v, %t", BatchName(s), got, isBatch)
		}
	}
	if _, isBatch := ParseBatchName(".partial"); isBatch {
		t.Error("an unfinished batch is listed")
	}
}
