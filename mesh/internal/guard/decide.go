package guard

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/retention"
	"btrmesh/mesh/internal/seq"
)

const (
	minFiles    = 10 // fewer lost files are never a mass change
	pinDuration = 30 * 24 * time.Hour
	maxAlarms   = 4 // unacknowledged, per replica; each has at most three pins

	// A new baseline starts every baselineInterval. Each lasts that much longer than a day, so that any 24
	// hours lie within the life of one.
	baselineInterval = 6 * time.Hour
	baselineLife     = 24*time.Hour + baselineInterval
	maxEarlyStarts   = 8 // with this many baselines, growth starts no further one
)

// threshold is the percentage of files whose loss is a mass change. Zero turns the guard off.
type threshold int64

func (t threshold) reached(lost, files int64) bool {
	return t > 0 && lost >= minFiles && lost*100 >= files*int64(t)
}

// baseline is an earlier snapshot with which new ones are compared.
type baseline struct {
	snapshot btrfs.UUID // local UUID
	since    time.Time  // when its watch began; zero if it is only the previous snapshot
	files    int64
	lost     int64 // files deleted or rewritten since; an upper bound while below the threshold
}

// decide returns the pins to add after a change. baselines are ordered oldest first and end with the
// previous snapshot. alarms counts the unacknowledged alarms of the replica.
func decide(t threshold, baselines []baseline, alarms int, now time.Time) []retention.Pin {
	tripped := seq.Filter(baselines, func(b baseline) bool { return t.reached(b.lost, b.files) })
	switch {
	case len(tripped) > 0 && alarms < maxAlarms:
		return alarmPins(tripped, now)
	case len(tripped) == 0 && needsBaseline(baselines, now):
		watch := control.Pin{Kind: control.PinBaseline, CreatedAt: now, Until: now.Add(baselineLife)}
		return []retention.Pin{{Snapshot: baselines[len(baselines)-1].snapshot, Pin: watch}}
	}
	return nil
}

// alarmPins raises the alarm on the newest baseline that precedes nearly all of the loss. It also pins
// the oldest, in case the small loss in between was the start of the attack, and the newest, which
// has the latest work.
func alarmPins(tripped []baseline, now time.Time) []retention.Pin {
	const nearlyAll = 95 // percent
	var best baseline
	var most int64
	for _, b := range tripped {
		most = max(most, b.lost)
		if b.lost >= most*nearlyAll/100 {
			best = b
		}
	}
	var pins []retention.Pin
	for _, b := range slices.Compact([]baseline{tripped[0], best, tripped[len(tripped)-1]}) {
		pins = append(pins, retention.Pin{Snapshot: b.snapshot, Pin: control.Pin{
			Kind: control.PinGuard, CreatedAt: now, Until: now.Add(pinDuration), Lost: b.lost, Files: b.files, Alarm: b == best,
		}})
	}
	return pins
}

// needsBaseline reports whether to start watching the previous snapshot. Growth by a tenth starts a
// baseline early, because the older ones cannot notice the loss of files that they lack.
func needsBaseline(baselines []baseline, now time.Time) bool {
	watched, previous := baselines[:len(baselines)-1], baselines[len(baselines)-1]
	if previous.files < minFiles || !previous.since.IsZero() {
		return false
	}
	if len(watched) == 0 {
		return true
	}
	last := watched[len(watched)-1]
	grown := previous.files-last.files >= max(last.files/10, minFiles)
	return now.Sub(last.since).Abs() >= baselineInterval || (grown && len(watched) < maxEarlyStarts)
}
