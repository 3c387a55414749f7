// Package copystate declares the states of a copy, and their reasons.
package copystate

import (
	"cmp"
	"slices"
)

// State is the state of one share in one place. Only package health derives it.
type State string

// The states of a copy.
const (
	Current    State = "current"
	Copying    State = "copying"    // its first run, or one that catches up, is under way or waits for its turn
	Away       State = "away"       // its place is absent as planned
	Promoted   State = "promoted"   // it has become a live share
	Paused     State = "paused"     // its task does not run
	Incomplete State = "incomplete" // it lacks nested subvolumes, or all files
	Uncounted  State = "uncounted"  // it would not survive the loss of its share
	Unknown    State = "unknown"    // its place cannot confirm it
	Orphaned   State = "orphaned"   // it is left without its source
	Late       State = "late"
	Failed     State = "failed"  // a run has failed, and none has succeeded since
	Missing    State = "missing" // its place has lost it
	Refused    State = "refused" // its runs fail until the owner acts
	Damaged    State = "damaged"
)

// All lists the states from the best to the worst.
var All = []State{
	Current, Copying, Away, Promoted, Paused,
	Incomplete, Uncounted, Unknown, Orphaned, Late, Failed, Missing, Refused, Damaged,
}

// Compare orders states from the best to the worst. The empty state precedes all.
func (s State) Compare(other State) int {
	return cmp.Compare(slices.Index(All, s), slices.Index(All, other))
}

// IsProblem reports whether the copy is neither as it should be, nor as the owner has chosen.
func (s State) IsProblem() bool { return s.Compare(Paused) > 0 }

// Reason says why a copy is in its state.
type Reason string

// The reasons, grouped by state. A place or source that is offline also explains Late, and a service that is off Paused.
const (
	ReasonFirstCopy  Reason = "first_copy"
	ReasonCatchingUp Reason = "catching_up"

	ReasonUnplugged Reason = "unplugged"
	ReasonAsleep    Reason = "asleep"

	ReasonDisabled Reason = "disabled"
	ReasonArchived Reason = "archived"
	ReasonMoved    Reason = "moved" // its share was handed over

	ReasonSourceLeft Reason = "source_left" // together with its share

	ReasonMissingParts Reason = "missing_parts"
	ReasonAllIgnored   Reason = "all_ignored"

	ReasonSameDisk       Reason = "same_disk"
	ReasonInMemory       Reason = "in_memory"
	ReasonKeyUnconfirmed Reason = "key_unconfirmed"

	ReasonHolderOffline    Reason = "holder_offline"
	ReasonPlaceUnavailable Reason = "place_unavailable"
	ReasonUnchecked        Reason = "unchecked"
	ReasonNoReport         Reason = "no_report"

	ReasonSourceRemoved Reason = "source_removed"
	ReasonNotRecovered  Reason = "not_recovered"
	ReasonShareGone     Reason = "share_gone"

	ReasonOverdue          Reason = "overdue"
	ReasonSourceOffline    Reason = "source_offline"
	ReasonSourceOff        Reason = "source_service_off"
	ReasonHolderOff        Reason = "holder_service_off"
	ReasonSourceUnreadable Reason = "source_unreadable"
	ReasonBehind           Reason = "behind" // it lacks a change that a run to any place has failed to copy
	ReasonNoRun            Reason = "no_run"

	ReasonRunFailed Reason = "run_failed"

	ReasonNoSpace       Reason = "no_space"
	ReasonQuota         Reason = "quota_exceeded" // of the grant
	ReasonSourceFull    Reason = "source_full"
	ReasonNotGranted    Reason = "not_granted"
	ReasonNoPool        Reason = "pool_not_found"
	ReasonNoBase        Reason = "no_common_snapshot"
	ReasonHolderRemoved Reason = "holder_removed"
	ReasonPromoted      Reason = "promoted"

	ReasonModified Reason = "modified" // also explains Refused
	ReasonCorrupt  Reason = "corrupt"
)

// IsOfHolder reports whether the owner of a place can end a refusal there.
func (r Reason) IsOfHolder() bool {
	return r == ReasonNoSpace || r == ReasonQuota || r == ReasonNotGranted
}
