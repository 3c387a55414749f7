package control

import (
	"bytes"
	"cmp"
	"encoding/json"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/copystate"
	"btrmesh/state/task"
)

// State is the one-word status of a task or replica.
type State string

// The states. A task or replica whose copy has a problem takes its copystate.State instead of StateOK.
// More may be added, so clients should display unknown ones as they are.
const (
	StateOK        State = "ok"
	StateSending   State = "sending"
	StateReceiving State = "receiving"
	StateWaiting   State = "waiting" // Reason says for what
	StateLate      State = "late"    // Reason says why
	StateFailed    State = "failed"
	StateRefused   State = "refused"
	StatePaused    State = "paused"
	StateDisabled  State = "disabled"
	StatePromoted  State = "promoted" // Reason says to what
	StateAway      State = "away"     // the target is a rotating disk that is unplugged
)

// TaskSettings are the user-configurable settings of a task.
type TaskSettings = task.Settings

// Task describes a replication task on its source. Only task.show fills the fields from CreatedAt on.
type Task struct {
	Name       string `json:"task"`
	Share      string `json:"share"`
	Pool       string `json:"pool"`
	Target     string `json:"target"` // name of the target appliance
	TargetPool string `json:"target_pool"`
	TaskSettings
	Enabled        bool        `json:"enabled"`
	Phase          task.Phase  `json:"phase,omitempty"`
	HandedOverAt   time.Time   `json:"handed_over_at,omitzero"` // to the target; the share is read-only
	StandIn        bool        `json:"stand_in,omitempty"`      // since a failover, its share stands in for one on its target
	ShareLeft      bool        `json:"share_left,omitempty"`    // its target has taken over its share, or is about to
	ChangedAt      time.Time   `json:"changed_at,omitzero"`     // when it was last enabled or disabled
	LagSeconds     *float64    `json:"lag_seconds,omitempty"`
	Health         CopyHealth  `json:"health,omitzero"` // of its copy
	State          State       `json:"state"`
	Reason         phrase.Text `json:"reason,omitempty"`          // explains State without repeating it
	Code           string      `json:"code,omitempty"`            // error code of a failed last run, such as no_space
	Hints          hint.List   `json:"hints,omitempty"`           // suggested fixes for that error
	NextAt         time.Time   `json:"next_at,omitzero"`          // next run or retry; zero while waiting for an event
	Last           *Run        `json:"last,omitempty"`            // newest run that ended
	Progress       *Run        `json:"progress,omitempty"`        // the active run
	ShareUUID      btrfs.UUID  `json:"share_uuid,omitzero"`       // identifies the share across renames
	BacklogProblem string      `json:"backlog_problem,omitempty"` // why unsent snapshots are not taken or kept
	Policy         string      `json:"policy,omitempty"`          // that maintains it
	LocalOnly      bool        `json:"local_only,omitempty"`      // it has no target and makes no copy
	Relay          bool        `json:"relay,omitempty"`           // it forwards a replica
	Guard          string      `json:"guard,omitempty"`           // of its share, as in SetGuard; empty if its places decide
	RoutineFiles   int64       `json:"routine_files,omitempty"`   // of its share, as in Routine.Files

	PartOf string `json:"part_of,omitempty"` // see Protection

	PlaceProgress *PlaceProgress `json:"place_progress,omitempty"` // of all tasks to its place; only during a run

	// Returned means that its share stood in for one on its target, which has failed back since.
	Returned bool `json:"returned,omitempty"`

	// Failure lasts until a run succeeds, while State also follows retries, queues and unplugged disks.
	Failure *TaskFailure `json:"failure,omitempty"`

	// These describe Reason, so that the web UI need not parse it.
	QueuePosition   int  `json:"-"` // from 1, if the task waits for other runs to end
	ReasonHasNextAt bool `json:"-"` // Reason says when the task runs next

	CreatedAt   time.Time `json:"created_at,omitzero"`
	Base        string    `json:"base,omitempty"`         // newest snapshot on both sides
	Replica     string    `json:"replica,omitempty"`      // SHARE@SOURCE
	ReplicaPath string    `json:"replica_path,omitempty"` // on the target
	Streams     *Streams  `json:"streams,omitempty"`      // of the current run, or else the last one
}

// ShowsHealth reports whether the state of the copy says more than that of the task: no run is active, and the copy has a problem
// or was promoted.
func (t Task) ShowsHealth() bool {
	isStuck := t.Health.State.IsProblem() || t.Health.State == copystate.Promoted && t.Enabled
	return t.Progress == nil && isStuck && State(t.Health.State) != t.State
}

// TaskFailure is a failed run that no successful one has followed.
type TaskFailure struct {
	Run    uint64      `json:"run"`
	State  State       `json:"state"` // failed, refused or late
	Reason phrase.Text `json:"reason"`
	Code   string      `json:"code,omitempty"`
	Hints  hint.List   `json:"hints,omitempty"`
}

// MeshTask is a task as reported by another appliance.
type MeshTask struct {
	Appliance string    `json:"appliance"`      // the source
	AsOf      time.Time `json:"as_of,omitzero"` // time of cached data; zero if current
	Task
}

// TasksRequest lists tasks. Enabled and Disabled are mutually exclusive. Late selects tasks that are behind
// schedule.
type TasksRequest struct {
	Enabled  bool `query:"enabled"`
	Disabled bool `query:"disabled"`
	Late     bool `query:"late"`
	Archived bool `query:"archived"` // list the archived tasks instead of the others

	On string `query:"on"` // list what that member shows of its tasks: no local-only or archived ones
}

// TaskRequest selects a task by name or unique prefix, for example to show, enable, hand over or take back.
type TaskRequest struct {
	Task string `json:"-" query:"task"`
	Dry
}

// AddTask creates a task. Name defaults to SHARE-APPLIANCE, Pool to the only pool that the target
// grants, KeepSource to 2, KeepTarget to "last=24,hourly=24,daily=14,weekly=8,monthly=6" and
// VerifyEverySeconds to 30 days.
type AddTask struct {
	Share string `json:"share"`
	To    string `json:"to"`
	Pool  string `json:"pool"`
	Name  string `json:"name,omitempty"`
	TaskSettings
	Dry

	LocalOnly bool `json:"local_only,omitempty"` // keep snapshots on the source, without a target
	NoVerify  bool `json:"no_verify,omitempty"`  // do not verify on a schedule

	Recursive *bool `json:"recursive,omitempty"` // also copy the nested subvolumes, now and later; nil means true
}

// UnmarshalJSON decodes a request. An explicit verify_every_seconds of 0 sets NoVerify.
func (r *AddTask) UnmarshalJSON(data []byte) error {
	type fields AddTask
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	var given task.Patch
	err := cmp.Or(d.Decode((*fields)(r)), json.Unmarshal(data, &given))
	r.NoVerify = r.NoVerify || given.DisablesVerify()
	return err
}

// RenameTask gives a task a new name. Its history, snapshots and replica stay with it.
type RenameTask struct {
	Task string `json:"-" query:"task"`
	Name string `json:"name"`
	Dry
}

// EditTask changes a task. Set is a JSON merge patch for its TaskSettings; omitted fields keep their values.
type EditTask struct {
	Task string          `json:"-" query:"task"`
	Set  json.RawMessage `json:"set"`
	Dry
}

// DisableTask disables a task, and pauses its active run. Release deletes its snapshots on the source,
// which frees the space that they hold for deleted files.
type DisableTask struct {
	Task    string `json:"-" query:"task"`
	Now     bool   `json:"now,omitempty"` // accepted, and has no effect
	Release bool   `json:"release,omitempty"`
	Dry
}

// CancelTask asks to cancel the running transfer of a task at a checkpoint.
type CancelTask struct {
	Task string `json:"-" query:"task"`
}

// IsRecursive reports whether the task includes the nested subvolumes.
func (r AddTask) IsRecursive() bool { return r.Recursive == nil || *r.Recursive }

// TaskChange is the response to a change of a task. It holds the updated task and its active run, if any.
type TaskChange struct {
	Task      *Task  `json:"task,omitempty"`
	Run       uint64 `json:"run,omitempty"`
	Cancelled bool   `json:"cancelled,omitempty"` // Run was told to stop
	Released  *int64 `json:"released,omitempty"`  // number of snapshots deleted on the source
	Unchanged bool   `json:"unchanged,omitempty"` // the request had no effect
	Changes   []Fact `json:"changes,omitempty"`   // of an edit: "limit", "off → 5.0 MiB/s"
	Plan      *Plan  `json:"plan,omitempty"`
	Base      string `json:"base,omitempty"` // another tool's snapshot that a new task uses as its first parent
	// Resumed is set if an added task continues a stopped one, as after a failback.
	Resumed bool `json:"resumed,omitempty"`
	// Nested lists the tasks of nested subvolumes that were added or changed with Task.
	Nested []Task `json:"nested,omitempty"`
	// Placed lists the copies that policies add, because a new task names its target for the first time.
	Placed []Placement `json:"placed,omitempty"`
	// Warnings list parts of the share that the replica will not reproduce exactly.
	Warnings []phrase.Text `json:"warnings,omitempty"`

	Caveats []phrase.Text `json:"caveats,omitempty"` // as in PolicyChange
	Ignored *IgnoredFiles `json:"ignored,omitempty"`

	History *HistoryChange `json:"history,omitempty"` // of an edit
}
