package model

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/btrfs"
)

// DeletedFilesLast is how long a place keeps a deleted file, unless the history of its share is shorter.
const DeletedFilesLast = 30 * 24 * time.Hour

// BatchName names the directory for the files of s that the next snapshot lacks. The name is stored.
func BatchName(s Snapshot) string {
	return fmt.Sprintf("%s_%d_%s", btrfs.SnapshotName(s.Taken), s.Provenance.Sequence, s.Share)
}

// ParseBatchName returns the name, time and position of the snapshot that a batch was made from.
func ParseBatchName(name string) (_ Snapshot, isBatch bool) {
	fields := strings.Split(name, "_")
	if len(fields) != 3 {
		return Snapshot{}, false
	}
	taken, badTime := time.Parse("20060102T150405Z", fields[0])
	sequence, badSequence := strconv.ParseUint(fields[1], 10, 64)
	share, badShare := btrfs.ParseUUID(fields[2])
	s := Snapshot{
		Name: fields[0], Taken: taken, Share: share, Condition: Intact,
		Provenance: Provenance{Version: ProvenanceVersion, Sequence: sequence},
	}
	return s, badTime == nil && badSequence == nil && badShare == nil
}

// Countdown measures how long a place has kept the deleted files of one source. It stands still while any share of that source
// is behind there, because a file may have moved to that share. It is stored as JSON, so its fields may only be added to.
type Countdown struct {
	AsOf   time.Time     `json:"as_of"`            // all copies have been current up to this time; zero if never
	Margin time.Duration `json:"margin,omitempty"` // the longest wait that is not a pause
	Pauses []Pause       `json:"pauses,omitempty"` // oldest first
}

// Pause is a period that a Countdown does not count.
type Pause struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// countdownStep is the least time between two changes of a Countdown, each of which is written to the place.
const countdownStep = 6 * time.Hour

// IsDue reports whether Advance may change c.
func (c Countdown) IsDue(now time.Time) bool {
	return now.Before(c.AsOf) || now.Sub(c.AsOf) >= countdownStep
}

// Advance returns c for a place whose copies are all current as of some time. interval is the longest one between their runs.
// A jump of the clock becomes a pause.
func (c Countdown) Advance(asOf, now time.Time, interval time.Duration) (_ Countdown, hasChanged bool) {
	if now.Before(c.AsOf) {
		c.Pauses = slices.DeleteFunc(slices.Clone(c.Pauses), func(p Pause) bool { return !p.From.Before(now) })
		if last := len(c.Pauses) - 1; last >= 0 && c.Pauses[last].To.After(now) {
			c.Pauses[last].To = now
		}
		c.AsOf = now
		return c, true
	}
	asOf = slices.MinFunc([]time.Time{asOf, now}, time.Time.Compare)
	waited := asOf.Sub(c.AsOf)
	if waited < countdownStep {
		return c, false
	}
	c.Margin = countdownStep + max(2*interval, 24*time.Hour) // a run may precede those of the other shares, and then follow them
	if waited > c.Margin && !c.AsOf.IsZero() {
		c.Pauses = append(slices.Clip(c.Pauses), Pause{c.AsOf, asOf})
	}
	c.AsOf = asOf
	horizon := c.Horizon(DeletedFilesLast)
	c.Pauses = slices.DeleteFunc(slices.Clone(c.Pauses), func(p Pause) bool { return !p.To.After(horizon) })
	return c, true
}

// Horizon returns the time up to which deleted files have been kept for a duration. It is zero if none has.
func (c Countdown) Horizon(kept time.Duration) time.Time {
	if c.AsOf.IsZero() {
		return time.Time{}
	}
	horizon := c.AsOf.Add(-kept - c.Margin)
	for _, p := range slices.Backward(c.Pauses) {
		if p.To.After(horizon) {
			horizon = p.From.Add(horizon.Sub(p.To))
		}
	}
	return horizon
}
