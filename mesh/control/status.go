package control

import "time"

// Status is the overview of an appliance and of its mesh.
type Status struct {
	Node       Node         `json:"node"`
	Appliances []Appliance  `json:"appliances"`
	Send       []Task       `json:"send"`
	Receive    []Replica    `json:"receive"`
	Verdict    Verdict      `json:"verdict"`
	Protection []Protection `json:"protection,omitempty"` // the shares behind Verdict
	Warnings   []Condition  `json:"warnings"`             // about this appliance, the worst first

	Pools      []Pool        `json:"pools,omitempty"`      // of the whole mesh, those here first
	MeshTasks  []MeshTask    `json:"mesh_tasks,omitempty"` // of other appliances
	Held       []HeldRemoval `json:"held,omitempty"`
	Duplicates []Duplicate   `json:"duplicates,omitempty"` // that nobody has settled
}

// Node is the running daemon.
type Node struct {
	Appliance     string  `json:"appliance"`
	ID            string  `json:"id"`
	Version       string  `json:"version"`
	UptimeSeconds float64 `json:"uptime_seconds"`
	Port          int64   `json:"port"` // UDP
	ServiceOn     bool    `json:"service_on"`
}

// StatusRequest asks for the overview, or for what concerns one appliance.
type StatusRequest struct {
	Appliance string `query:"appliance"`
}

// Exit returns the exit code of `status --check`: that of the worst warning.
func (s Status) Exit() int {
	exit := ExitOK
	for _, w := range s.Warnings {
		switch w.Level {
		case Critical:
			return ExitCritical
		case Degraded:
			exit = ExitDegraded
		}
	}
	return exit
}

// The levels of a condition.
const (
	Note     = "note"     // nothing is wrong, and yet not all may be as expected
	Degraded = "degraded" // late, offline, service off
	Critical = "critical" // lag above 3 times the frequency, refused, no space
)

// Condition is something that is not as it should be, from its beginning to its end.
// There is one for each cause; what follows from it is in its text.
type Condition struct {
	Code    string    `json:"code,omitempty"`    // what it is, such as task.late; with Subject it names the condition
	Subject string    `json:"subject,omitempty"` // the task, pool or appliance that it is about
	Level   string    `json:"level"`             // Note, Degraded or Critical
	Since   time.Time `json:"since,omitzero"`    // when this appliance noticed it
	CanWait bool      `json:"can_wait,omitempty"`
	Text    string    `json:"text"`
	Hints   []string  `json:"hints,omitempty"`
}

// Verdict answers whether all data is safe: each share that has a task also has a complete
// copy on another appliance that is up to date, or was when its source was last seen.
type Verdict struct {
	Level           string    `json:"level,omitempty"`             // empty: all is safe
	Text            string    `json:"text"`                        // "all 3 replicated shares are safe"
	WithoutTask     []string  `json:"without_task,omitempty"`      // shares here that nobody replicates, as POOL:SHARE
	RestoreTestedAt time.Time `json:"restore_tested_at,omitzero"`  // when a restore of a replica here was last tried
	WorstLagSeconds *float64  `json:"worst_lag_seconds,omitempty"` // of the enabled tasks here
}

// The results of a check.
const (
	CheckOK   = "ok"
	CheckWarn = "WARN"
	CheckFail = "FAIL"
	CheckSkip = "skip" // nobody has looked
)

// Check is one thing that the doctor has looked at, with what it found.
type Check struct {
	Appliance string   `json:"appliance,omitempty"` // that has looked; empty: this one
	Name      string   `json:"check"`               // reach, pools, clock; several may have the same
	Result    string   `json:"result"`
	Text      string   `json:"text,omitempty"`
	Fixes     []string `json:"fixes,omitempty"` // commands
}

// DoctorRequest asks for all checks, or for those called Only. Those that are about other
// appliances are made for all, or for the one that Appliance names: then it looks, too.
type DoctorRequest struct {
	Appliance string `query:"appliance"`
	Only      string `query:"only"` // separated by commas
}

// Event is one change of state that an owner may want to know of.
type Event struct {
	ID        uint64            `json:"id"` // grows by one; begins anew with the daemon. 0: nothing has happened for a while
	Type      string            `json:"type,omitempty"`
	Time      time.Time         `json:"time,omitzero"`
	Appliance string            `json:"appliance,omitempty"` // that tells
	Text      string            `json:"text,omitempty"`
	Fields    map[string]string `json:"fields,omitempty"` // of what it is about: task, run, peer, pool
}

// EventsRequest asks for the events that are kept, oldest first: the newest 1,000 since
// the daemon has started. With Follow it goes on with those to come.
type EventsRequest struct {
	Follow       bool   `query:"follow"`
	After        uint64 `query:"after"`         // only those of a higher ID
	SinceSeconds int64  `query:"since_seconds"` // 0: any age
	Types        string `query:"types"`         // separated by commas, "run" for all that begin with "run."; empty: all
}
