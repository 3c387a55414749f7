package model

import (
	"cmp"
	"time"

	"btrmesh/btrfs"
)

// Terms of the mass-change guard.
const (
	// DefaultThreshold applies unless a grant sets another.
	DefaultThreshold Threshold = 30
	// MinLostFiles is the smallest loss that can be a mass change.
	MinLostFiles = 10
	// GuardPinDuration is how long the snapshot before a mass change stays pinned at least.
	GuardPinDuration = 30 * 24 * time.Hour
	// RoutinePinDuration is how long the snapshot before the latest routine change stays pinned.
	RoutinePinDuration = 7 * 24 * time.Hour
	// MaxAlarms is the number of unacknowledged mass changes of one history that are all kept. Of further ones, the guard
	// keeps a bounded selection, so that an attacker cannot fill a pool.
	MaxAlarms = 4
	// IncidentGap is the longest time between two alarms of one incident.
	IncidentGap = 30 * time.Hour
)

// Threshold is the percentage of files whose loss is a mass change. Zero turns the guard off.
type Threshold int64

// IsReached reports whether deleting or rewriting lost out of files is a mass change.
func (t Threshold) IsReached(lost, files int64) bool {
	return t > 0 && lost >= MinLostFiles && lost*100 >= files*int64(t)
}

// Routine is the number of files in a mass change that the owner has called normal for a share. Zero means none.
type Routine int64

// Limit returns the largest loss that r covers.
func (r Routine) Limit() int64 { return 2 * int64(r) }

// Covers reports whether the loss of so many files is normal, unless there is evidence of an attack.
func (r Routine) Covers(lost int64) bool { return r > 0 && lost <= r.Limit() }

// Traces says where a mass change happened. Its names are only for those who may see the files. It is stored as JSON, so
// its fields may only be added to.
type Traces struct {
	// Folder contains the unreadable files that were found or, if there are none, all lost files. It is empty for the top.
	Folder     string    `json:"folder,omitempty"`
	IsConfined bool      `json:"is_confined,omitempty"` // no damage is known or suspected outside Folder
	Examples   [3]string `json:"examples,omitzero"`     // of unreadable files, relative to the subvolume; some may be empty
	Owner      uint32    `json:"owner,omitempty"`       // the user ID of those files
}

// IsNearlyAll reports whether part is so much of a loss that the rest counts as ordinary work.
func IsNearlyAll(part, loss int64) bool {
	const percent = 95
	return part >= loss*percent/100
}

// GuardSetting is the owner's exception for one replica or share. The zero value leaves the guard to its grant or places. It is
// stored as JSON, so its fields may only be added to.
type GuardSetting struct {
	Threshold Threshold `json:"threshold,omitempty"` // zero: that of the grant
	Off       bool      `json:"off,omitempty"`
	// Rotating means that the share deletes its oldest files all the time, so losses of several runs do not add up.
	Rotating bool `json:"rotating,omitempty"`
}

// Over returns the setting in force for a replica whose grant has the given one. It is either Off or has a Threshold.
func (s GuardSetting) Over(granted GuardSetting) GuardSetting {
	if s.Off || (s.Threshold == 0 && granted.Off) {
		return GuardSetting{Off: true}
	}
	s.Threshold = cmp.Or(s.Threshold, granted.Threshold, DefaultThreshold)
	return s
}

// Compare orders settings that are in force, the strictest first.
func (s GuardSetting) Compare(other GuardSetting) int {
	return cmp.Or(cmp.Compare(s.leniency(), other.leniency()), cmp.Compare(s.Threshold, other.Threshold))
}

func (s GuardSetting) leniency() int {
	switch {
	case s.Off:
		return 2
	case s.Rotating:
		return 1
	default:
		return 0
	}
}

// Review is the guard's count for a source snapshot. It is stored as JSON, so its fields may only be added to.
type Review struct {
	Files int64 `json:"files"`
	// Series is the local UUID of the first snapshot since the last mass change or rollback.
	Series btrfs.UUID `json:"series"`
	// Lost is the sum of the files that each snapshot of the series has deleted or rewritten.
	Lost int64 `json:"lost,omitempty"`
}

// Point is a position in the history of a subvolume. The zero value means unknown.
type Point struct {
	Share    btrfs.UUID `json:"share"`
	Sequence uint64     `json:"sequence"`
}

// Point returns the position of s.
func (s Snapshot) Point() Point { return Point{Share: s.Share, Sequence: s.Provenance.Sequence} }

// Reaches reports whether p is known to be at or after other.
func (p Point) Reaches(other Point) bool {
	return other.Sequence != 0 && p.Share == other.Share && p.Sequence >= other.Sequence
}

// Loss counts the files of a snapshot that its share no longer has unchanged.
type Loss struct {
	Snapshot    string
	Taken       time.Time
	Lost, Files int64
}
