package control

import (
	"encoding/json"
	"time"

	"btrmesh/btrfs"
	"btrmesh/state/task"
)

// The least that a task may be set to.
const (
	LeastEverySeconds = 60
	LeastRate         = 1024 // bytes per second: below it a run would not even say that it is alive
)

// State says where a task or a replica stands, in one word.
type State string

// The states. A new one may appear; a consumer shows the word.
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

// TaskSettings are what a person can set of a task.
type TaskSettings = task.Settings

// Task is one replication task, the Send side's row. Lists fill it up to Progress; one
// task alone (task.show) fills the rest.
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
	Reason       string     `json:"reason,omitempty"`   // why State, without the word itself
	Code         string     `json:"code,omitempty"`     // of the error if the last run failed, such as no_space
	Hints        []string   `json:"hints,omitempty"`    // what helps then
	NextAt       time.Time  `json:"next_at,omitzero"`   // next run or try; zero when an event decides
	Last         *Run       `json:"last,omitempty"`     // newest run that ended
	Progress     *Run       `json:"progress,omitempty"` // the run going on
	ShareUUID    btrfs.UUID `json:"-"`                  // by which a share is known that was renamed

	CreatedAt   time.Time   `json:"created_at,omitzero"`
	Base        string      `json:"base,omitempty"`         // newest snapshot on both sides
	Replica     string      `json:"replica,omitempty"`      // SHARE@SOURCE
	ReplicaPath string      `json:"replica_path,omitempty"` // on the target
	Warnings    []Condition `json:"warnings,omitempty"`     // what of the share is not replicated
	Streams     *Streams    `json:"streams,omitempty"`      // of the current run, or else the last one
}

// MeshTask is a task of another appliance, as that one told it.
type MeshTask struct {
	Appliance string    `json:"appliance"`      // the source
	AsOf      time.Time `json:"as_of,omitzero"` // when it was so; zero: now
	Task
}

// TasksRequest asks for the list of tasks. Enabled and Disabled exclude each
// other; Late keeps only tasks behind their frequency.
type TasksRequest struct {
	Enabled  bool `query:"enabled"`
	Disabled bool `query:"disabled"`
	Late     bool `query:"late"`
}

// TaskRequest names one task, by its name or a unique prefix: to be shown, enabled, handed
// over to its target, or taken back as long as nobody promoted the replica.
type TaskRequest struct {
	Task string `json:"-" query:"task"`
	Dry
}

// AddTask asks for a new task. Name is by default SHARE-APPLIANCE, KeepSource
// 2 (at 0), KeepTarget "last=24,daily=7,weekly=4" (when empty).
type AddTask struct {
	Share string `json:"share"`
	To    string `json:"to"`
	Pool  string `json:"pool"`
	Name  string `json:"name,omitempty"`
	TaskSettings
	Dry
}

// EditTask asks to change a task. Set is a JSON merge patch onto its TaskSettings: what
// it does not name stays as it is.
type EditTask struct {
	Task string          `json:"-" query:"task"`
	Set  json.RawMessage `json:"set"`
	Dry
}

// DisableTask asks to disable a task; Now also cancels its running transfer. Release lets go of
// its snapshots on the source, which keep the space of what was deleted since.
type DisableTask struct {
	Task    string `json:"-" query:"task"`
	Now     bool   `json:"now,omitempty"`
	Release bool   `json:"release,omitempty"`
	Dry
}

// RestoreTask asks for an earlier state of the share of a task as a writable share beside
// it. Snapshot is its name; empty: the newest one that the target has.
type RestoreTask struct {
	Task     string `json:"-" query:"task"`
	As       string `json:"as"`
	Snapshot string `json:"snapshot,omitempty"`
}

// CancelTask asks to cancel the running transfer of a task at a checkpoint.
type CancelTask struct {
	Task string `json:"-" query:"task"`
}

// TaskChange answers a change of a task: the task as it is now and, where one
// is going on, the run.
type TaskChange struct {
	Task      *Task  `json:"task,omitempty"`
	Run       uint64 `json:"run,omitempty"`
	Cancelled bool   `json:"cancelled,omitempty"` // Run was told to stop
	Released  *int64 `json:"released,omitempty"`  // snapshots on the source
	Unchanged bool   `json:"unchanged,omitempty"` // it was so already
	Changes   []Fact `json:"changes,omitempty"`   // of an edit: "limit", "off → 5.0 MiB/s"
	Plan      *Plan  `json:"plan,omitempty"`
	Base      string `json:"base,omitempty"` // of a new one: snapshot of another tool on both sides, that its first run builds on
	// Warnings name what of the share a replica will not hold as it is.
	Warnings []string `json:"warnings,omitempty"`
}
