package model

import "time"

// Clock is a reading of the wall clock, with the time since which that clock has not jumped.
type Clock struct {
	Now         time.Time
	SteadySince time.Time
	StepsBack   []StepBack // the recent ones, oldest first
}

// StepBack says that the readings from First to Last were followed by a step back of the clock.
type StepBack struct {
	First time.Time     `cbor:"1,keyasint,omitzero"`
	Last  time.Time     `cbor:"2,keyasint,omitzero"`
	By    time.Duration `cbor:"3,keyasint,omitzero"`
}

// Earliest returns the earliest time that a reading may stand for on the clock as it is now. The clock shows some times
// both before and after a step back, and those count as before.
func (c Clock) Earliest(reading time.Time) time.Time {
	for _, step := range c.StepsBack {
		if !reading.IsZero() && !reading.Before(step.First) && !reading.After(step.Last) {
			reading = reading.Add(-step.By)
		}
	}
	return reading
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
