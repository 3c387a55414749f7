package control

import (
	"encoding/json"
	"time"

	"btrmesh/btrfs"
	"btrmesh/state/task"
)

// Minimum task settings.
const (
	LeastEverySeconds = 60
	LeastRate         = 1024 // bytes per second; a slower run would appear stalled
)

// State is the one-word status of a task or replica.
type State string

// The states. More may be added, so clients should display unknown ones as they are.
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
	Enabled      bool       `json:"enabled"`
	Phase        task.Phase `json:"phase,omitempty"`
	HandedOverAt time.Time  `json:"handed_over_at,omitzero"` // to the target; the share is read-only
	ChangedAt    time.Time  `json:"changed_at,omitzero"`     // when it was last enabled or disabled
	LagSeconds   *float64   `json:"lag_seconds,omitempty"`
	State        State      `json:"state"`
	Reason       string     `json:"reason,omitempty"`    // explains State without repeating it
	Code         string     `json:"code,omitempty"`      // error code of a failed last run, such as no_space
	Hints        []string   `json:"hints,omitempty"`     // suggested fixes for that error
	NextAt       time.Time  `json:"next_at,omitzero"`    // next run or retry; zero while waiting for an event
	Last         *Run       `json:"last,omitempty"`      // newest run that ended
	Progress     *Run       `json:"progress,omitempty"`  // the active run
	ShareUUID    btrfs.UUID `json:"share_uuid,omitzero"` // identifies the share across renames

	CreatedAt   time.Time   `json:"created_at,omitzero"`
	Base        string      `json:"base,omitempty"`         // newest snapshot on both sides
	Replica     string      `json:"replica,omitempty"`      // SHARE@SOURCE
	ReplicaPath string      `json:"replica_path,omitempty"` // on the target
	Warnings    []Condition `json:"warnings,omitempty"`     // parts of the share that are not replicated
	Streams     *Streams    `json:"streams,omitempty"`      // of the current run, or else the last one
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
}

// TaskRequest selects a task by name or unique prefix, for example to show, enable, hand over or take back.
type TaskRequest struct {
	Task string `json:"-" query:"task"`
	Dry
}

// AddTask creates a task. Name defaults to SHARE-APPLIANCE, KeepSource to 2 and KeepTarget to
// "last=24,daily=7,weekly=4".
type AddTask struct {
	Share string `json:"share"`
	To    string `json:"to"`
	Pool  string `json:"pool"`
	Name  string `json:"name,omitempty"`
	TaskSettings
	Dry
}

// EditTask changes a task. Set is a JSON merge patch for its TaskSettings; omitted fields keep their values.
type EditTask struct {
	Task string          `json:"-" query:"task"`
	Set  json.RawMessage `json:"set"`
	Dry
}

// DisableTask disables a task. Now also cancels its active run. Release deletes its snapshots on the source,
// which frees the space that they hold for deleted files.
type DisableTask struct {
	Task    string `json:"-" query:"task"`
	Now     bool   `json:"now,omitempty"`
	Release bool   `json:"release,omitempty"`
	Dry
}

// RestoreTask restores a snapshot of a task's share as the new writable share As. Snapshot defaults to the
// newest on the target.
type RestoreTask struct {
	Task     string `json:"-" query:"task"`
	As       string `json:"as"`
	Snapshot string `json:"snapshot,omitempty"`
}

// CancelTask asks to cancel the running transfer of a task at a checkpoint.
type CancelTask struct {
	Task string `json:"-" query:"task"`
}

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
	// Warnings list parts of the share that the replica will not reproduce exactly.
	Warnings []string `json:"warnings,omitempty"`
}
