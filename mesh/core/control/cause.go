package control

import (
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/warncode"
)

// Cause is one problem together with everything that it affects. It stands for one or more warnings.
type Cause struct {
	Code         string      `json:"code"`                   // of its main warning, such as appliance.offline
	Subject      string      `json:"subject,omitempty"`      // the appliance, pool or other object at fault
	Level        string      `json:"level"`                  // the worst level of its warnings: Note, Degraded or Critical
	Since        time.Time   `json:"since,omitzero"`         // when this appliance noticed it
	Text         phrase.Text `json:"text"`                   // names at most a few of the shares
	Shares       []string    `json:"shares,omitempty"`       // the names of all affected shares and nested subvolumes, sorted
	Hints        hint.List   `json:"hints,omitempty"`        // without duplicates
	CanWait      bool        `json:"can_wait,omitempty"`     // true of all its warnings
	Urgent       bool        `json:"urgent,omitempty"`       // it alerts at once, whatever its level
	Expected     bool        `json:"expected,omitempty"`     // first copies are progressing; it sends no alert
	SnoozedUntil time.Time   `json:"snoozed_until,omitzero"` // it sends no alert before this time
	Alarms       []Alarm     `json:"alarms,omitempty"`       // of a mass change

	// These are known only inside the daemon.
	ID       CauseID             `json:"-"`
	Warnings []Condition         `json:"-"`
	Around   map[string][]string `json:"-"` // see Scope
}

// NeedsAttention reports whether c is a problem rather than a piece of information.
func (c Cause) NeedsAttention() bool { return c.Level != Note || c.Code == warncode.HookFailed }

// Alarm is a mass change in one share, as one appliance has detected it.
type Alarm struct {
	Source   string    `json:"source"`
	Pool     string    `json:"pool,omitempty"` // on the source; empty if not known
	Share    string    `json:"share"`
	Holder   string    `json:"holder"`            // the appliance that raised it, and the only one that can end it
	Replica  string    `json:"replica,omitempty"` // on the holder; empty for the share's own snapshots
	Snapshot string    `json:"snapshot"`          // from before the change
	TakenAt  time.Time `json:"taken_at,omitzero"`
	Files    int64     `json:"files"`              // in that snapshot
	Lost     int64     `json:"lost"`               // of those, deleted or rewritten
	Reversed bool      `json:"reversed,omitempty"` // the share, or the only damaged folder, has its files back

	// Scrambled counts the sampled files that were replaced by unreadable ones. It is zero unless they are evidence of an attack.
	Scrambled int64   `json:"scrambled,omitempty"`
	Earlier   bool    `json:"earlier,omitempty"` // the share is not part of the latest incident
	Traces    *Traces `json:"traces,omitempty"`  // only for those who may see the files, and only if this appliance has looked at them

	PartOf string `json:"-"` // the outermost share around it that has an alarm too
}

// Traces says where a mass change happened. Its paths are relative to the share, and escaped as by EscapePath.
type Traces struct {
	// Folder contains the unreadable files that were found or, if there are none, all lost files. It is empty for the top.
	Folder   string   `json:"folder,omitempty"`
	Confined bool     `json:"confined,omitempty"` // no damage is known or suspected outside Folder
	Examples []string `json:"examples,omitempty"` // of unreadable files
	Owner    string   `json:"owner,omitempty"`    // the account of those files, or its number
}

// CauseID identifies a cause for as long as it lasts, while Cause.Code and Cause.Subject follow its warnings.
// Alerts are stored under it.
type CauseID struct{ Code, Subject string }

// Scope relates a condition to its cause. With the zero Scope, the condition is a cause of its own.
type Scope struct {
	Cause      CauseID  // zero if the condition is itself the cause
	Alert      CauseID  // like Cause, with the IDs of members for their names; may be zero
	Shares     []string // that it affects
	Appliances []string // that it is about; empty for this appliance

	// These replace Text and Hints in a cause with several warnings or shares, unless they are empty.
	Summary     phrase.Text // names no share and has no full stop
	CommonHints hint.List

	Alarm       *Alarm  // of a mass change
	OtherAlarms []Alarm // that further places have raised about it
	// These name files, so they are no part of a condition until a client may see them.
	Traces         *Traces
	Folder         FolderHint
	Unreadable     []string // the addresses of files that a disk cannot read, escaped as by shell.EscapePath
	MoreUnreadable int      // those that Unreadable omits
	LostDeleted    []string // the deleted files that a vault has lost, as SHARE/PATH and likewise escaped
	// Events identifies each separate event behind the condition, by one or more keys. An event without a known key is news.
	Events [][]string

	Earlier  bool // it belongs to an older incident than other warnings of its cause
	Effect   bool // the other warnings of the cause explain it and have the hints
	Symptom  bool // a copy is behind for no known reason
	Incident bool // it is news even if its cause was already reported for other shares
	Urgent   bool // see Cause
	Expected bool // see Cause

	Dismissible bool   // the owner can dismiss it like a notice
	Evidence    string // a dismissal lasts until this changes or, if it is empty, until the text does

	Around map[string][]string // by the name of a part, the names of the shares around it; read-only
}

// FolderHint is the command that rolls back only the folder of a mass change. The zero value means none.
type FolderHint struct {
	Hint    hint.Hint
	Follows hint.List // the hints that roll back whole shares
}

// ID returns the identity that c has as a cause.
func (c Condition) ID() CauseID { return CauseID{c.Code, c.Subject} }

// CauseID returns the identity of the cause of c.
func (c Condition) CauseID() CauseID {
	if c.Scope.Cause == (CauseID{}) {
		return c.ID()
	}
	return c.Scope.Cause
}
