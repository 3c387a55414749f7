package model

import "time"

// Thinned says what a replica has lost because its place was full. The zero value means nothing. It is stored and reported as
// JSON, so its fields may only be added to.
type Thinned struct {
	At             time.Time `json:"at"`                       // the last time
	SnapshotsUntil time.Time `json:"snapshots_until,omitzero"` // when the newest deleted snapshot was taken
	DeletedUntil   time.Time `json:"deleted_until,omitzero"`   // the last day whose deleted files went
}

// ThinnedLasts is how long a Thinned is reported.
const ThinnedLasts = 30 * 24 * time.Hour

// IsRecent reports whether t is still reported.
func (t Thinned) IsRecent(now time.Time) bool { return !t.At.IsZero() && now.Sub(t.At) < ThinnedLasts }

// With returns the sum of two losses.
func (t Thinned) With(other Thinned) Thinned {
	later := func(a, b time.Time) time.Time {
		if b.After(a) {
			return b
		}
		return a
	}
	return Thinned{later(t.At, other.At), later(t.SnapshotsUntil, other.SnapshotsUntil), later(t.DeletedUntil, other.DeletedUntil)}
}
