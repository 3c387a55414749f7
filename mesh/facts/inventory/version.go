package inventory

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"btrmesh/mesh/core/plan"
	"btrmesh/state/task"
)

// versionOf returns the version of a report, which is never zero. It stays the same while time passes and
// runs find nothing to send, and changes when a task or copy becomes late or current.
func versionOf(r Report) (uint64, error) {
	var content struct {
		Report  Report
		Current []bool
	}
	r.Pools = slices.Clone(r.Pools)
	for i := range r.Pools {
		r.Pools[i].Busy = false
	}
	r.Tasks = slices.Clone(r.Tasks)
	for i := range r.Tasks {
		t := &r.Tasks[i]
		content.Current = append(content.Current, r.isCurrent(t.AsOf, t.Settings))
		t.AsOf, t.Due = time.Time{}, false
	}
	r.Copies = slices.Clone(r.Copies)
	for i := range r.Copies {
		c := &r.Copies[i]
		content.Current = append(content.Current, r.isCurrent(c.AsOf, c.Settings))
		c.AsOf, c.TakenAt, c.ObservedAt = time.Time{}, time.Time{}, time.Time{}
	}
	r.At, r.Version = time.Time{}, 0
	content.Report = r
	hash := sha256.New()
	if err := json.NewEncoder(hash).Encode(content); err != nil {
		return 0, fmt.Errorf("encode report: %w", err)
	}
	return binary.BigEndian.Uint64(hash.Sum(nil)) | 1, nil
}

// isCurrent reports whether a task or copy of r had been checked on schedule when r was made.
func (r Report) isCurrent(asOf time.Time, s task.Settings) bool {
	return !asOf.IsZero() && !plan.Late(r.At.Sub(asOf), intervalOf(s))
}

func intervalOf(s task.Settings) time.Duration { return time.Duration(s.EverySeconds) * time.Second }

// judgingTime is the time that a caller has to judge a confirmed report before its entries look late.
const judgingTime = 5 * time.Second

// confirmed returns r with the times that follow if its author was heard at the given time and has not
// announced another version. They are bounds: the disks were read within maxScanAge before that, and the
// entries that were current are not late yet.
func (r Report) confirmed(heard, now time.Time) Report {
	later := func(a, b time.Time) time.Time {
		if b.After(a) {
			return b.UTC()
		}
		return a
	}
	judgedAt := now.Add(judgingTime)
	if limit := heard.Add(maxScanAge); judgedAt.After(limit) {
		judgedAt = limit
	}
	notLate := func(asOf time.Time, s task.Settings) time.Time {
		if !r.isCurrent(asOf, s) {
			return asOf
		}
		return later(asOf, judgedAt.Add(-plan.LateAfter(intervalOf(s))))
	}
	r.ConfirmedAt = later(r.At, heard.Add(-maxScanAge))
	r.Tasks = slices.Clone(r.Tasks)
	for i := range r.Tasks {
		t := &r.Tasks[i]
		t.AsOf = notLate(t.AsOf, t.Settings)
	}
	r.Copies = slices.Clone(r.Copies)
	for i := range r.Copies {
		if c := &r.Copies[i]; !c.Offline {
			c.AsOf = notLate(c.AsOf, c.Settings)
			c.ObservedAt = later(c.ObservedAt, r.ConfirmedAt)
		}
	}
	return r
}

// KnownAt returns the last time at which r is known to have described the disks of its author.
func (r Report) KnownAt() time.Time {
	if r.ConfirmedAt.After(r.At) {
		return r.ConfirmedAt
	}
	return r.At
}
