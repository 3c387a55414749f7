package control

import (
	"cmp"
	"slices"

	"btrmesh/internal/phrase"
)

// CopyState is the state of one share in one place. Only package health derives it.
type CopyState string

// The states of a copy.
const (
	CopyCurrent    CopyState = "current"
	CopyCopying    CopyState = "copying"    // its first run, or one that catches up, is under way or waits for its turn
	CopyAway       CopyState = "away"       // its place is absent as planned
	CopyPromoted   CopyState = "promoted"   // it has become a live share
	CopyPaused     CopyState = "paused"     // its task does not run
	CopyIncomplete CopyState = "incomplete" // it lacks nested subvolumes, or all files
	CopyUncounted  CopyState = "uncounted"  // it would not survive the loss of its share
	CopyUnknown    CopyState = "unknown"    // its place cannot confirm it
	CopyOrphaned   CopyState = "orphaned"   // it is left without its source
	CopyLate       CopyState = "late"
	CopyFailed     CopyState = "failed"  // a run has failed, and none has succeeded since
	CopyMissing    CopyState = "missing" // its place has lost it
	CopyRefused    CopyState = "refused" // its runs fail until the owner acts
	CopyDamaged    CopyState = "damaged"
)

// CopyStates lists the states from the best to the worst.
var CopyStates = []CopyState{
	CopyCurrent, CopyCopying, CopyAway, CopyPromoted, CopyPaused,
	CopyIncomplete, CopyUncounted, CopyUnknown, CopyOrphaned, CopyLate, CopyFailed, CopyMissing, CopyRefused, CopyDamaged,
}

// Compare orders states from the best to the worst. The empty state precedes all.
func (s CopyState) Compare(other CopyState) int {
	return cmp.Compare(slices.Index(CopyStates, s), slices.Index(CopyStates, other))
}

// IsProblem reports whether the copy is neither as it should be, nor as the owner has chosen.
func (s CopyState) IsProblem() bool { return s.Compare(CopyPaused) > 0 }

// CopyReason says why a copy is in its state.
type CopyReason string

// The reasons, grouped by state. A place or source that is offline also explains CopyLate.
const (
	ReasonFirstCopy  CopyReason = "first_copy"
	ReasonCatchingUp CopyReason = "catching_up"

	ReasonUnplugged CopyReason = "unplugged"
	ReasonAsleep    CopyReason = "asleep"

	ReasonDisabled CopyReason = "disabled"
	ReasonArchived CopyReason = "archived"
	ReasonMoved    CopyReason = "moved" // its share was handed over

	ReasonMissingParts CopyReason = "missing_parts"
	ReasonAllIgnored   CopyReason = "all_ignored"

	ReasonSameDisk       CopyReason = "same_disk"
	ReasonInMemory       CopyReason = "in_memory"
	ReasonKeyUnconfirmed CopyReason = "key_unconfirmed"

	ReasonHolderOffline    CopyReason = "holder_offline"
	ReasonPlaceUnavailable CopyReason = "place_unavailable"
	ReasonUnchecked        CopyReason = "unchecked"
	ReasonNoReport         CopyReason = "no_report"

	ReasonSourceRemoved CopyReason = "source_removed"
	ReasonNotRecovered  CopyReason = "not_recovered"
	ReasonShareGone     CopyReason = "share_gone"

	ReasonOverdue          CopyReason = "overdue"
	ReasonSourceOffline    CopyReason = "source_offline"
	ReasonSourceOff        CopyReason = "source_service_off"
	ReasonHolderOff        CopyReason = "holder_service_off"
	ReasonSourceUnreadable CopyReason = "source_unreadable"
	ReasonBehind           CopyReason = "behind" // it lacks a change that a run to any place has failed to copy
	ReasonNoRun            CopyReason = "no_run"

	ReasonRunFailed CopyReason = "run_failed"

	ReasonNoSpace       CopyReason = "no_space"
	ReasonQuota         CopyReason = "quota_exceeded" // of the grant
	ReasonSourceFull    CopyReason = "source_full"
	ReasonNotGranted    CopyReason = "not_granted"
	ReasonNoPool        CopyReason = "pool_not_found"
	ReasonNoBase        CopyReason = "no_common_snapshot"
	ReasonHolderRemoved CopyReason = "holder_removed"
	ReasonPromoted      CopyReason = "promoted"

	ReasonModified CopyReason = "modified" // also explains CopyRefused
	ReasonCorrupt  CopyReason = "corrupt"
)

// IsOfHolder reports whether the owner of a place can end a refusal there.
func (r CopyReason) IsOfHolder() bool {
	return r == ReasonNoSpace || r == ReasonQuota || r == ReasonNotGranted
}

// CopyHealth is the state of a copy with its reason. It is zero for a task that makes no copy.
type CopyHealth struct {
	State  CopyState   `json:"state"`
	Reason CopyReason  `json:"reason,omitempty"`
	Text   phrase.Text `json:"text,omitempty"` // explains State without repeating it
}

// Worse returns the worse of h and other, or h if they have the same state.
func (h CopyHealth) Worse(other CopyHealth) CopyHealth {
	if other.State.Compare(h.State) > 0 {
		return other
	}
	return h
}
