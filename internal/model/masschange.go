package model

import "time"

// Terms of the mass-change guard.
const (
	// DefaultThreshold applies unless a grant sets another.
	DefaultThreshold Threshold = 30
	// MinLostFiles is the smallest loss that can be a mass change.
	MinLostFiles = 10
	// GuardPinDuration is how long the snapshot before a mass change stays pinned at least.
	GuardPinDuration = 30 * 24 * time.Hour
	// MaxAlarms limits the unacknowledged mass changes of one history, so that an attacker cannot fill a pool.
	MaxAlarms = 4
)

// Threshold is the percentage of files whose loss is a mass change. Zero turns the guard off.
type Threshold int64

// IsReached reports whether deleting or rewriting lost out of files is a mass change.
func (t Threshold) IsReached(lost, files int64) bool {
	return t > 0 && lost >= MinLostFiles && lost*100 >= files*int64(t)
}

// IsNearlyAll reports whether part is so much of a loss that the rest counts as ordinary work.
func IsNearlyAll(part, loss int64) bool {
	const percent = 95
	return part >= loss*percent/100
}

// GuardSetting is the owner's exception for one replica. The zero value leaves the guard to the replica's grant. It is
// stored as JSON, so its fields may only be added to.
type GuardSetting struct {
	Threshold Threshold `json:"threshold,omitempty"` // zero: that of the grant
	Off       bool      `json:"off,omitempty"`
	// Rotating means that the share deletes its oldest files all the time, so losses of several runs do not add up.
	Rotating bool `json:"rotating,omitempty"`
}

// Over returns the threshold of a replica whose grant has the given one.
func (s GuardSetting) Over(granted Threshold) Threshold {
	switch {
	case s.Off:
		return 0
	case s.Threshold > 0:
		return s.Threshold
	default:
		return granted
	}
}
