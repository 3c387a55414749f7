package inventory

import (
	"slices"
	"time"

	"btrmesh/certs"
)

// maxAhead is how far in the future a time may lie because of small corrections of a clock.
const maxAhead = time.Minute

// forgetFuture makes the times unknown at which copies were current, if they come from a clock that was ahead.
func (r *Report) forgetFuture(now time.Time) {
	forget := func(t *time.Time) {
		if t.Sub(now) > maxAhead {
			*t = time.Time{}
		}
	}
	for i := range r.Tasks {
		forget(&r.Tasks[i].AsOf)
		forget(&r.Tasks[i].CreatedAt)
	}
	for i := range r.Copies {
		forget(&r.Copies[i].AsOf)
		forget(&r.Copies[i].TakenAt)
	}
}

// backdated returns r with the observations that are dated after now moved into the recent past.
func (r Report) backdated(now time.Time) Report {
	backdate := func(t *time.Time) {
		if t.After(now) {
			*t = now.Add(-maxAhead)
		}
	}
	backdate(&r.At)
	backdate(&r.ConfirmedAt)
	if slices.ContainsFunc(r.Copies, func(c Copy) bool { return c.ObservedAt.After(now) }) {
		r.Copies = slices.Clone(r.Copies) // readers share the original
		for i := range r.Copies {
			backdate(&r.Copies[i].ObservedAt)
		}
	}
	return r
}

// attribute makes r a report by the appliance from, requested at the local time
// asked. An appliance cannot speak for another one or report the future.
func (r *Report) attribute(from certs.ID, asked time.Time) {
	r.forgetFuture(r.At)
	toLocal := func(times ...*time.Time) {
		for _, t := range times {
			if !t.IsZero() {
				*t = asked.Add(min(t.Sub(r.At), 0))
			}
		}
	}
	for i := range r.Tasks {
		t := &r.Tasks[i]
		t.Share.Appliance = from
		toLocal(&t.CommittedAt, &t.AsOf, &t.CreatedAt)
	}
	for i := range r.Goals {
		r.Goals[i].Share.Appliance = from
	}
	for i := range r.Copies {
		c := &r.Copies[i]
		c.ID.Holder = from
		toLocal(&c.TakenAt, &c.AsOf, &c.VerifiedAt, &c.ObservedAt, &c.Thinned.At)
	}
	r.At = asked
}
