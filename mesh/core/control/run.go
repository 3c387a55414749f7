package control

import (
	"cmp"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/state/task"
)

// Result says how a run ended, or that it is still running.
type Result string

// The results; both sides give a run the same one.
const (
	ResultRunning   Result = "running"
	ResultOK        Result = "ok" // committed and durable on the target
	ResultUnchanged Result = "unchanged"
	ResultFailed    Result = "failed"
	ResultCancelled Result = "cancelled"
	ResultRefused   Result = "refused"
	ResultPaused    Result = "paused" // its window closed, or it was turned off; the next run resumes it
	ResultAway      Result = "away"   // only in a sync: no run, because a rotating disk is unplugged
)

// Final reports whether the run has ended.
func (r Result) Final() bool { return r != "" && r != ResultRunning }

// The sides of a run.
const (
	SendSide    = "send"
	ReceiveSide = "receive"
)

// Record is the stored part of a run.
type Record = task.Record

// Run is one execution of a task as seen by its source or target: the stored record plus derived fields. An
// active run has the result ResultRunning.
type Run struct {
	Record
	Appliance           string         `json:"appliance,omitempty"` // the reporting appliance
	Self                bool           `json:"self,omitempty"`
	Side                string         `json:"side"`                             // SendSide or ReceiveSide
	Peer                string         `json:"peer"`                             // the other appliance
	Kind                string         `json:"kind,omitempty"`                   // full, incremental; empty when nothing was sent
	TookSeconds         *float64       `json:"took_seconds,omitempty"`           // nil while running
	BytesPerSecond      *float64       `json:"bytes_per_second,omitempty"`       // of StreamBytes: the mean, or the last 10 s or so while running
	LimitBytesPerSecond *int64         `json:"limit_bytes_per_second,omitempty"` // lowest applicable limit; nil: unlimited
	AtLimit             bool           `json:"at_limit,omitempty"`               // the limit is the bottleneck
	Result              Result         `json:"result"`
	Reason              phrase.Text    `json:"reason,omitempty"`     // why it did not succeed, or what it waits for, in a few words
	Error               *problem.Error `json:"error,omitempty"`      // the full error, with hints
	MadeUpBy            uint64         `json:"made_up_by,omitempty"` // later run that brought the replica up to date
	Skipped             bool           `json:"skipped,omitempty"`    // it failed on an earlier snapshot; the next run sends the current state

	// Only runs recorded by release 999400e have these figures.
	ApartBytes int64  `json:"apart_bytes,omitempty"` // stream offset at which the run left a shared send
	WireBytes  int64  `json:"wire_bytes,omitempty"`  // including overhead and retransmissions
	Chunks     Chunks `json:"chunks,omitzero"`

	PartOf string `json:"-"` // see Protection

	ErrorWithFileNames *problem.Error `json:"-"` // nil unless Error leaves the name of a file out; see WithFileNames
}

// SourceMetaBytes returns the bytes that the source sent on the metadata stream.
func (r Run) SourceMetaBytes() int64 {
	if r.Side == ReceiveSide {
		return r.MetaInBytes
	}
	return r.MetaOutBytes
}

// Fraction returns the completed fraction and whether it is known. It is clamped to [0, 1], because the total
// is an estimate.
func (r Run) Fraction() (float64, bool) {
	if r.EstimateBytes <= 0 {
		return 0, false
	}
	return min(1, max(0, float64(r.AppliedBytes)/float64(r.EstimateBytes))), true
}

// Remaining estimates the time left at the current rate and reports whether an estimate is possible.
func (r Run) Remaining() (time.Duration, bool) {
	if r.EstimateBytes <= 0 || r.BytesPerSecond == nil || *r.BytesPerSecond <= 0 {
		return 0, false
	}
	left := max(0, r.EstimateBytes-r.AppliedBytes)
	const longest = 1000 * 24 * 3600 // seconds; longer estimates are meaningless
	return quantity.Seconds(min(float64(left) / *r.BytesPerSecond, longest)), true
}

// RunTask asks for a run as soon as possible. Full allows a full send of a
// replica that has no snapshot in common any more.
type RunTask struct {
	Task string `json:"-" query:"task"`
	Full bool   `json:"full,omitempty"`
}

// RunStarted is the response to RunTask. Run is the run that started, is queued or was already active. For a
// queued run, Waiting gives the reason and Cure a command that starts it sooner.
type RunStarted struct {
	Task    string    `json:"task"`
	Run     uint64    `json:"run"`
	AskedAt time.Time `json:"asked_at,omitzero"` // the first run with AsOf at or after this time satisfies the request
	Already bool      `json:"already,omitempty"`
	Waiting string    `json:"waiting,omitempty"`
	Cure    hint.Hint `json:"cure,omitzero"` // a command
	// Nested lists the runs of the nested subvolumes.
	Nested []RunStarted `json:"nested,omitempty"`
}

// FollowRun asks for the progress of one run until it ends.
type FollowRun struct {
	Task string `json:"-" query:"task"`
	Run  uint64 `json:"-" query:"run"`
}

// HistoryRequest lists runs, newest first. Task (a name or unique prefix) and Replica filter them, and All
// queries every appliance. Send and Receive are mutually exclusive. Limit defaults to 20; SinceSeconds 0 means
// any age.
type HistoryRequest struct {
	Task         string `query:"task"`
	Replica      string `query:"replica"`
	All          bool   `query:"all"`
	Send         bool   `query:"send"`
	Receive      bool   `query:"receive"`
	Failed       bool   `query:"failed"`
	SinceSeconds int64  `query:"since_seconds"`
	Limit        int64  `query:"limit"`
}

// RunLocal is the Kind of a run of a local-only task.
const RunLocal = "local"

// RunError returns the error for a run that ended without success.
func RunError(r Run) *problem.Error {
	hasOtherCause := r.Error != nil && (r.Error.Code == problem.CodeInterrupted || r.Error.Code == problem.CodeServiceOff)
	switch {
	case r.Result == ResultCancelled:
		return fail.RunCancelled(r.Task, r.Number)
	case r.Result == ResultPaused && !hasOtherCause: // its window closed
		return fail.RunPaused(r.Task, r.Number, r.Reason)
	case r.Error != nil:
		return r.Error
	}
	return fail.RunFailed(r.Task, r.Number, cmp.Or(r.Reason, phrase.Of(string(r.Result))))
}
