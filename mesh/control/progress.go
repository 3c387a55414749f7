package control

import "time"

// Progress sums up the runs of an appliance that are active, that wait to make a first copy, or that ended
// while those were under way.
type Progress struct {
	FirstCopy      bool      `json:"first_copy,omitempty"` // at least one of the unfinished runs makes a first copy
	Running        int64     `json:"running"`
	Waiting        int64     `json:"waiting"`
	Unmeasured     int64     `json:"unmeasured,omitempty"` // unfinished runs of unknown size, which TotalBytes lacks
	DoneBytes      int64     `json:"done_bytes"`
	TotalBytes     int64     `json:"total_bytes"` // an estimate, never below DoneBytes
	BytesPerSecond float64   `json:"bytes_per_second"`
	StartedAt      time.Time `json:"started_at"` // of the oldest active run
}

// Remaining estimates the time left, and reports whether that is possible. With Unmeasured runs it is a minimum.
func (p Progress) Remaining() (time.Duration, bool) {
	sum := Run{Record: Record{AppliedBytes: p.DoneBytes, EstimateBytes: p.TotalBytes}, BytesPerSecond: &p.BytesPerSecond}
	return sum.Remaining()
}
