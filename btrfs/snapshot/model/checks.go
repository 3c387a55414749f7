package model

import (
	"slices"
	"time"

	"btrmesh/btrfs"
)

// maxListedChecks limits the size of Checks.
const maxListedChecks = 8

// Checks says when some subvolumes were last known to equal their copies. An idle share takes no snapshots, so a vault
// could not otherwise tell it from one whose runs have failed.
type Checks struct {
	Oldest []Check   `json:"oldest,omitempty"`
	Rest   time.Time `json:"rest,omitzero"` // the oldest of those that are not listed
}

// Check is an entry of Checks.
type Check struct {
	Share btrfs.UUID `json:"share"`
	AsOf  time.Time  `json:"as_of"`
}

// SummarizeChecks returns the summary of any number of checks. It sorts all.
func SummarizeChecks(all []Check) Checks {
	slices.SortFunc(all, func(a, b Check) int { return a.AsOf.Compare(b.AsOf) })
	if len(all) <= maxListedChecks {
		return Checks{Oldest: all}
	}
	return Checks{Oldest: all[:maxListedChecks], Rest: all[maxListedChecks].AsOf}
}

// AsOf returns a time at which a subvolume was current, or zero.
func (c Checks) AsOf(share btrfs.UUID) time.Time {
	if i := slices.IndexFunc(c.Oldest, func(check Check) bool { return check.Share == share }); i >= 0 {
		return c.Oldest[i].AsOf
	}
	return c.Rest
}
