// Package wallclock relates the two clocks of an appliance.
//
// Times that are stored, sent or shown come from the wall clock, which each service receives as a function.
// That clock may be wrong and may jump. Timeouts and other elapsed times use the monotonic reading of
// [time.Now]. Never compare a reading of one clock with a reading of the other.
package wallclock

import "time"

// Read returns the time of clock in UTC. A nil clock is that of the system.
func Read(clock func() time.Time) time.Time {
	if clock == nil {
		return time.Now().UTC()
	}
	return clock().UTC()
}

// InUTC returns a function that calls [Read].
func InUTC(clock func() time.Time) func() time.Time {
	return func() time.Time { return Read(clock) }
}

// FromMonotonic returns the wall-clock time that is as long before now as reading is before the present.
// Time spent in suspend does not count. The zero time stays zero.
func FromMonotonic(reading, now time.Time) time.Time {
	if reading.IsZero() {
		return time.Time{}
	}
	return now.Add(-time.Since(reading))
}

// ToMonotonic returns the monotonic reading that is as long before the present as t is before now.
func ToMonotonic(t, now time.Time) time.Time { return time.Now().Add(t.Sub(now)) }
