package control

import (
	"time"

	"btrmesh/internal/quantity"
)

// Progress sums up the runs of an appliance that are active, that wait for their turn, or that ended
// while those were under way.
type Progress struct {
	FirstCopy      bool      `json:"first_copy,omitempty"` // at least one of the unfinished runs makes a first copy
	Running        int64     `json:"running"`
	Waiting        int64     `json:"waiting"`
	Unmeasured     int64     `json:"unmeasured,omitempty"` // unfinished runs of unknown size, which TotalBytes lacks
	DoneBytes      int64     `json:"done_bytes"`
	TotalBytes     int64     `json:"total_bytes"` // an estimate, never below DoneBytes
	BytesPerSecond float64   `json:"bytes_per_second"`
	StartedAt      time.Time `json:"started_at"` // of the first of these runs

	RemainingSeconds float64 `json:"remaining_seconds,omitempty"` // see Remaining
}

// PlaceProgress is the progress of the copies from one appliance to one place. Its bytes are those before compression.
type PlaceProgress struct {
	Source    string `json:"source"`
	Appliance string `json:"appliance"`
	Pool      string `json:"pool"`
	Paused    bool   `json:"paused,omitempty"` // nothing runs until a window opens
	Progress
}

// Fraction returns the completed fraction and whether it is known. It stays below 1, because a run is unfinished.
func (p Progress) Fraction() (float64, bool) {
	const almostDone = 0.99
	if p.TotalBytes <= 0 || (p.Unmeasured > 0 && p.TotalBytes <= p.DoneBytes) {
		return 0, false
	}
	return min(max(float64(p.DoneBytes)/float64(p.TotalBytes), 0), almostDone), true
}

// IsRoutine reports whether the runs are so recent that they may be the usual ones, which take moments.
func (p Progress) IsRoutine(now time.Time) bool {
	return !p.FirstCopy && now.Sub(p.StartedAt) < 3*time.Second
}

// Remaining estimates the time left, and reports whether that is possible. With Unmeasured runs it is a minimum.
func (p Progress) Remaining() (time.Duration, bool) {
	if p.RemainingSeconds > 0 {
		return quantity.Seconds(p.RemainingSeconds), true
	}
	if p.DoneBytes >= p.TotalBytes {
		return 0, false
	}
	sum := Run{AppliedBytes: p.DoneBytes, EstimateBytes: p.TotalBytes, BytesPerSecond: &p.BytesPerSecond}
	return sum.Remaining()
}
