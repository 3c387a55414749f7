package control

import (
	"time"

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
	ResultPaused    Result = "paused" // its window ended; the next run goes on where it was
)

// Final tells whether the run has ended.
func (r Result) Final() bool { return r != "" && r != ResultRunning }

// The sides of a run.
const (
	SendSide    = "send"
	ReceiveSide = "receive"
)

// Record is what an appliance writes down of a run.
type Record = task.Record

// Run is one execution of a task as one of its two appliances saw it, or sees it: its
// record, and what follows from that. Of a run that goes on Result is ResultRunning.
type Run struct {
	Record
	Appliance           string   `json:"appliance,omitempty"` // that tells
	Self                bool     `json:"self,omitempty"`
	Side                string   `json:"side"`                             // SendSide or ReceiveSide
	Peer                string   `json:"peer"`                             // the other appliance
	Kind                string   `json:"kind,omitempty"`                   // full, incremental; empty when nothing was sent
	TookSeconds         *float64 `json:"took_seconds,omitempty"`           // nil while it goes on
	BytesPerSecond      *float64 `json:"bytes_per_second,omitempty"`       // of StreamBytes: the mean, or while it goes on over about 10 s
	LimitBytesPerSecond *int64   `json:"limit_bytes_per_second,omitempty"` // lowest of those that hold; nil: none does
	AtLimit             bool     `json:"at_limit,omitempty"`               // it goes as fast as that allows
	Result              Result   `json:"result"`
	Reason              string   `json:"reason,omitempty"`     // why it did not succeed, or what it waits for, in a few words
	Error               *Error   `json:"error,omitempty"`      // why it did not succeed, in full, with its cure
	MadeUpBy            uint64   `json:"made_up_by,omitempty"` // later run that brought the replica up to date

	// Only runs recorded by release 999400e have these figures.
	ApartBytes int64  `json:"apart_bytes,omitempty"` // stream offset at which the run left a shared send
	WireBytes  int64  `json:"-"`                     // encoded as part of Streams
	Chunks     Chunks `json:"-"`                     // encoded as part of Streams
}

// SourceMetaBytes is what the source said on the meta stream.
func (r Run) SourceMetaBytes() int64 {
	if r.Side == ReceiveSide {
		return r.MetaInBytes
	}
	return r.MetaOutBytes
}

// Fraction returns the part done, 0 to 1, and whether it is known. Done is
// clamped to the estimate, which is an estimate.
func (r Run) Fraction() (float64, bool) {
	if r.EstimateBytes <= 0 {
		return 0, false
	}
	return min(1, max(0, float64(r.AppliedBytes)/float64(r.EstimateBytes))), true
}

// Remaining returns the time the rest will take at the present rate, and
// whether it can be told.
func (r Run) Remaining() (time.Duration, bool) {
	if r.EstimateBytes <= 0 || r.BytesPerSecond == nil || *r.BytesPerSecond <= 0 {
		return 0, false
	}
	left := max(0, r.EstimateBytes-r.AppliedBytes)
	const longest = 1000 * 24 * 3600 // beyond it a Duration says nothing more
	return Seconds(min(float64(left) / *r.BytesPerSecond, longest)), true
}

// RunTask asks for a run as soon as possible. Full allows a full send of a
// replica that has no snapshot in common any more.
type RunTask struct {
	Task string `json:"-" query:"task"`
	Full bool   `json:"full,omitempty"`
}

// RunStarted answers RunTask: the number of the run that was begun, that will
// begin (Waiting says what it waits for, Cure how not to), or that was running
// already.
type RunStarted struct {
	Task    string    `json:"task"`
	Run     uint64    `json:"run"`
	AskedAt time.Time `json:"asked_at,omitzero"` // the wish is fulfilled by the first run whose AsOf is not before
	Already bool      `json:"already,omitempty"`
	Waiting string    `json:"waiting,omitempty"`
	Cure    string    `json:"cure,omitempty"` // a command
}

// FollowRun asks for the progress of one run until it ends.
type FollowRun struct {
	Task string `json:"-" query:"task"`
	Run  uint64 `json:"-" query:"run"`
}

// HistoryRequest asks for the newest runs, newest first: of every task and both sides, of
// one task, which its name or a unique prefix means, or into one replica. All asks every
// appliance. Send and Receive exclude each other; Limit 0 means 20, SinceSeconds 0 any age.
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
