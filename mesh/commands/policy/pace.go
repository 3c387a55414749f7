package policy

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/internal/bandwidth"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/replication/source"
)

// Pace holds the bandwidth limits of the copies to one place.
type Pace struct {
	Task  plan.Hours      // of each task
	Place bandwidth.Limit // for all tasks together
}

// Parallel returns how many of some first copies to one place run at a time.
func Parallel(copies int) int { return min(copies, source.MaxPerPeer) }

// Rate returns the highest bytes per second of some parallel runs, or 0 if they have no limit at some time.
func (p Pace) Rate(runs int) int64 { return capped(p.Task.Limit, p.Place.Highest(), runs) }

func capped(taskLimit, placeLimit int64, runs int) int64 {
	sum := max(taskLimit*int64(runs), taskLimit) // the product of an absurd limit overflows
	return min(cmp.Or(sum, placeLimit), cmp.Or(placeLimit, sum))
}

// Seconds estimates how long first copies of some sizes take at the limits, including the waits for their window,
// which is in the zone of start. It returns 0 if there is no limit.
func (p Pace) Seconds(sizes []int64, start time.Time) (seconds float64) {
	if p.Rate(1) == 0 {
		return 0
	}
	slots := make([]int64, Parallel(len(sizes))) // bytes; the slot that is free first comes first
	for _, size := range sizes {
		slots[0] += size
		slices.Sort(slots)
	}
	var sent int64 // by each slot that is still busy
	for i, bytes := range slots {
		runs := len(slots) - i
		seconds += p.secondsFor(float64(bytes-sent)*float64(runs), runs, time.Unix(start.Unix()+int64(seconds), 0).In(start.Location()))
		sent = bytes
	}
	return seconds
}

// secondsFor follows the window for a month, and extrapolates from there.
func (p Pace) secondsFor(bytes float64, runs int, start time.Time) float64 {
	const horizon = 30 * 24 * time.Hour
	if bytes == 0 {
		return 0
	}
	var sent float64
	now := start
	for now.Sub(start) < horizon {
		allowed := p.Task.At(now, now.Location())
		if change := p.Place.NextChange(now); !change.IsZero() && (allowed.Until.IsZero() || change.Before(allowed.Until)) {
			allowed.Until = change
		}
		if allowed.Run {
			rate := float64(capped(allowed.Limit, p.Place.At(now), runs))
			needed := (bytes - sent) / rate
			open := allowed.Until.Sub(now).Seconds()
			if allowed.Until.IsZero() || needed <= open {
				return now.Sub(start).Seconds() + needed
			}
			sent += rate * open
		}
		now = allowed.Until.In(start.Location())
	}
	return now.Sub(start).Seconds() * bytes / sent
}
