package control

import (
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/warncode"
)

// Status is the overview of an appliance and of its mesh.
type Status struct {
	Node       Node         `json:"node"`
	Appliances []Appliance  `json:"appliances"`
	Send       []Task       `json:"send"`
	Receive    []Replica    `json:"receive"`
	Verdict    Verdict      `json:"verdict"`
	Protection []Protection `json:"protection,omitempty"` // the shares behind Verdict
	Warnings   []Condition  `json:"warnings"`             // about this appliance, the worst first
	Causes     []Cause      `json:"causes,omitempty"`     // Warnings grouped by cause, the worst first

	// Unprotected lists the other shares of all members, local ones first. Those of a silent member are from its last answer, if any.
	Unprotected []Protection `json:"unprotected,omitempty"`
	// OmittedAppliances counts the members that Appliances lacks, because the request named one.
	OmittedAppliances int64 `json:"omitted_appliances,omitempty"`

	Pools      []Pool        `json:"pools,omitempty"`      // of the whole mesh, local ones first
	MeshTasks  []MeshTask    `json:"mesh_tasks,omitempty"` // of other appliances
	Held       []HeldRemoval `json:"held,omitempty"`
	Duplicates []Duplicate   `json:"duplicates,omitempty"` // unresolved ones only

	Disks        []Disk        `json:"disks,omitempty"` // those that may be away
	Destinations []Destination `json:"destinations,omitempty"`
	// FoundVaults lists the directories of other appliances' vaults on the mounted disks, if this appliance has no tasks.
	FoundVaults []string `json:"found_vaults,omitempty"`

	RecoveryTests []LastRecoveryTest `json:"recovery_tests,omitempty"` // of the places that this appliance has tested

	PlaceProgress []PlaceProgress `json:"place_progress,omitempty"` // of the copies that this appliance sends or receives

	Progress *Progress `json:"progress,omitempty"` // the sum of PlaceProgress; nil if no run is active
	Vaults   []Vault   `json:"vaults,omitempty"`   // of this appliance

	Shares []ShareStatus `json:"shares,omitempty"` // only if a share was requested; several sources may have its name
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

// StatusRequest asks for the overview, or for what concerns one appliance or share.
type StatusRequest struct {
	Appliance string `query:"appliance"` // taken as Share if no appliance has this name and a share does
	Share     string `query:"share"`     // SHARE, POOL:SHARE, SHARE@SOURCE or a path

	NoFileNames bool `query:"no_file_names"` // leave out the files of a mass change, as for a client with read-only access
}

// Shown returns the assessed shares, and then the paused ones.
func (s Status) Shown() []Protection { return slices.Concat(s.Protection, s.Verdict.Paused) }

// AllShares returns Shown, and then the unprotected shares.
func (s Status) AllShares() []Protection { return slices.Concat(s.Shown(), s.Unprotected) }

// MeshSize counts the members, including those that the request has left out.
func (s Status) MeshSize() int64 { return int64(len(s.Appliances)) + s.OmittedAppliances }

// Exit returns the exit code of `status --check`: that of the worst warning.
func (s Status) Exit() int {
	exit := problem.ExitOK
	for _, w := range s.Warnings {
		switch w.Level {
		case Critical:
			return problem.ExitCritical
		case Degraded:
			exit = problem.ExitDegraded
		}
	}
	return exit
}

// The levels of a condition.
const (
	Note     = warncode.Note     // informational
	Degraded = warncode.Degraded // late, offline, service off
	Critical = warncode.Critical // lag above 3 intervals, refused, no space
)

// Condition is an ongoing problem with one object, such as a task or a pool. A Cause groups conditions.
type Condition struct {
	Code    string      `json:"code,omitempty"`    // such as task.late; Code and Subject identify the condition
	Subject string      `json:"subject,omitempty"` // the task, pool or appliance that it is about
	Level   string      `json:"level"`             // Note, Degraded or Critical
	Since   time.Time   `json:"since,omitzero"`    // when this appliance noticed it
	CanWait bool        `json:"can_wait,omitempty"`
	Text    phrase.Text `json:"text"`
	Hints   hint.List   `json:"hints,omitempty"`
	Scope   Scope       `json:"-"` // known only inside the daemon
}

// FailsProbes reports whether c keeps a monitor from hearing that all is well: it is critical, or a warning about some shares.
func (c Condition) FailsProbes() bool {
	return c.Level == Critical || (c.Level == Degraded && len(c.Scope.Shares) > 0)
}

// Verdict summarizes whether all data is safe. A share with a task is safe if it has a complete copy on
// another appliance that is up to date, or was when its source was last seen.
type Verdict struct {
	Level           string    `json:"level,omitempty"`             // empty: no share is at risk
	Text            string    `json:"text"`                        // "all 3 replicated shares are safe"
	Away            bool      `json:"away,omitempty"`              // none is at risk, but some are in ShareAway
	WithoutTask     []string  `json:"without_task,omitempty"`      // local shares without a task, as POOL:SHARE; no system subvolumes
	RestoreTestedAt time.Time `json:"restore_tested_at,omitzero"`  // last restore test of a local replica or of a file
	WorstLagSeconds *float64  `json:"worst_lag_seconds,omitempty"` // among enabled local tasks

	// Asks means that the only problem is a mass change without evidence, so Text asks whether the owner made it.
	Asks bool `json:"-"`

	// LeftOut lists the entries of WithoutTask that policies or tasks omit on purpose.
	LeftOut []string `json:"left_out,omitempty"`

	// Paused lists the shares that have a copy, and whose tasks are all disabled. They do not count in Text while there are others.
	Paused []Protection `json:"paused,omitempty"`

	// Headline is like Text, but counts a nested subvolume as a part of its share. It is empty if that makes no difference.
	Headline string `json:"headline,omitempty"`

	// PartOf maps the POOL:SHARE of each local part to the name of its share. It is set only together with WithoutTask.
	PartOf map[string]string `json:"part_of,omitempty"`
}

// The results of a check.
const (
	CheckOK   = "ok"
	CheckWarn = "WARN"
	CheckFail = "FAIL"
	CheckSkip = "skip" // the check did not run
)

// Check is the result of one doctor check.
type Check struct {
	Appliance string      `json:"appliance,omitempty"` // where it ran; empty: this appliance
	Name      string      `json:"check"`               // such as reach, pools or clock; not unique
	Result    string      `json:"result"`
	Text      phrase.Text `json:"text,omitempty"`
	Fixes     hint.List   `json:"fixes,omitempty"` // commands
}

// DoctorRequest runs all checks, or those listed in Only. If Appliance is set, checks of peers cover only that
// appliance, and it also runs checks from its side.
type DoctorRequest struct {
	Appliance string `query:"appliance"`
	Only      string `query:"only"` // separated by commas
}

// Event is one change of state that an owner may want to know of.
type Event struct {
	ID        uint64            `json:"id"` // sequence number since the daemon started; 0 is a keep-alive
	Type      string            `json:"type,omitempty"`
	Time      time.Time         `json:"time,omitzero"`
	Appliance string            `json:"appliance,omitempty"` // the reporting appliance
	Text      string            `json:"text,omitempty"`
	Fields    map[string]string `json:"fields,omitempty"` // its subjects: task, run, peer, pool
}

// EventsRequest lists up to the last 1,000 events since the daemon started, oldest first. Follow also streams
// new ones.
type EventsRequest struct {
	Follow       bool   `query:"follow"`
	After        uint64 `query:"after"`         // only those of a higher ID
	SinceSeconds int64  `query:"since_seconds"` // 0: any age
	Types        string `query:"types"`         // separated by commas, "run" for all that begin with "run."; empty: all
}
