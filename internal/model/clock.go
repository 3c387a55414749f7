package model

import "time"

// Clock is a reading of the wall clock, with the time since which that clock has not jumped.
type Clock struct {
	Now         time.Time
	SteadySince time.Time
}

// HasElapsed reports whether at least d has really passed since the clock showed start. Time before
// the last jump cannot be measured, so it does not count.
func (c Clock) HasElapsed(start time.Time, d time.Duration) bool {
	precedesJump := start.Before(c.SteadySince) || start.After(c.Now)
	if precedesJump {
		start = c.SteadySince
	}
	return c.Now.Sub(start) >= d
}
