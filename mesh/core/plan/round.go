package plan

import "time"

// Round says how recently a share must have been prepared, as by a dump, for a run to need no new preparation.
type Round struct {
	Since     time.Time
	PartSince time.Time // applies instead if the task copies a part, which follows the schedule of its share
}

// Round returns the demand of a run of t that starts now. A run on the schedule accepts what was prepared for the runs
// that fell due with it. Any other, such as a retry, accepts what is younger than the interval.
func (t Task) Round(v View, now time.Time) Round {
	due := t.After(latest(t.LastStart, t.Created).In(v.zone()))
	interval := t.After(due).Sub(due)
	leeway := min(interval/10, LeastEvery)
	r := Round{Since: now.Add(-interval), PartSince: now.Add(-interval)}
	switch {
	case t.LastStart.IsZero():
		r.Since = t.Created
	case !due.After(now):
		r.Since = due.Add(-leeway)
	case !t.Requested && t.isSoon(due, now):
		r.Since = now.Add(-leeway)
	}
	return r
}
