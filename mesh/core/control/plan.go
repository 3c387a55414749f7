package control

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// Kinds of planned action, with the prefixes that the command line prints.
const (
	ActionCreate      = "create"      // +++ a snapshot or share is created
	ActionDelete      = "delete"      // --- a snapshot is deleted
	ActionFull        = "full"        // *** a full receive
	ActionIncremental = "incremental" // >>> an incremental receive
	ActionRefuse      = "refuse"      // !!! refused, Note says why
)

// Dry is embedded in requests that support a dry run.
type Dry struct {
	DryRun bool `json:"dry_run,omitempty"`
}

// IsDry reports whether the request is a dry run.
func (d Dry) IsDry() bool { return d.DryRun }

// Would returns a plan whose text completes the sentence "Would …", or nil if this is not a dry run.
func (d Dry) Would(format string, args ...any) *Plan {
	if !d.DryRun {
		return nil
	}
	return &Plan{Would: phrase.Sprintf(format, args...)}
}

// Plan is the result of a dry run and takes precedence over the rest of the response. Refused holds the error
// that the real command would return.
type Plan struct {
	Would   phrase.Text     `json:"would"` // continues "Would …": "add task photos-nas-b"
	Task    *TaskPreview    `json:"task,omitempty"`
	Removal *RemovalPreview `json:"removal,omitempty"`
	Facts   []Fact          `json:"facts,omitempty"`
	Actions []Action        `json:"actions,omitempty"`
	Refused *problem.Error  `json:"refused,omitempty"`
}

// Fact is a named line of a plan.
type Fact struct {
	Name string      `json:"name"`
	Text phrase.Text `json:"text"`
	Hint *hint.Hint  `json:"-"` // if Text is one
}

// HintFact returns a fact that a page shows as a button.
func HintFact(name string, h hint.Hint) Fact {
	return Fact{Name: name, Text: phrase.Of(h.String()), Hint: &h}
}

// Action is one step of a plan.
type Action struct {
	Do      string `json:"do"`      // one of the Action constants
	Kind    string `json:"kind"`    // snapshot, replica, run, grant
	Subject string `json:"subject"` // "photos on nas-a"
	Note    string `json:"note,omitempty"`
}

// TaskPreview describes the task that a dry run would add: sizes, free space, the grant and the first run.
type TaskPreview struct {
	Name            string `json:"task"`
	Share           string `json:"share"`
	Pool            string `json:"pool"`
	ReferencedBytes *int64 `json:"referenced_bytes,omitempty"`
	Source          string `json:"source"`
	Target          string `json:"target"`
	TargetPool      string `json:"target_pool"`
	FreeBytes       *int64 `json:"free_bytes,omitempty"`
	Granted         bool   `json:"granted"`
	QuotaBytes      *int64 `json:"quota_bytes,omitempty"`
	TaskSettings
	FirstKind     string `json:"first_kind,omitempty"` // full or incremental
	Base          string `json:"base,omitempty"`       // common parent snapshot made by another tool
	EstimateBytes *int64 `json:"estimate_bytes,omitempty"`
	Starts        string `json:"starts,omitempty"` // "at once", or what it waits for

	Nested []string `json:"nested,omitempty"` // the nested subvolumes that would get a task too, by their names as shares
}
