package control

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/state/task"
)

// Policy is a rule that creates and maintains tasks.
type Policy struct {
	Name                string   `json:"policy"`
	Enabled             bool     `json:"enabled"`
	Shares              []string `json:"shares,omitempty"` // patterns; empty: all
	Exclude             []string `json:"exclude,omitempty"`
	To                  []string `json:"to,omitempty"` // APPLIANCE or APPLIANCE:POOL; empty if the targets are chosen
	Copies              int64    `json:"copies"`
	ReplaceAfterSeconds int64    `json:"replace_after_seconds"` // 0: never
	TaskSettings

	Holders   []string       `json:"holders,omitempty"` // the appliances that it may send to
	Selected  []PolicyShare  `json:"selected"`          // problems first
	Skipped   []SkippedShare `json:"skipped,omitempty"`
	Unmatched []string       `json:"unmatched,omitempty"` // patterns that match no share at present

	Exceptions []Exception `json:"exceptions,omitempty"`
}

// WantedCopies returns how many copies must be current. Of rotating disks, one is enough.
func (p Policy) WantedCopies() int64 {
	if p.MayBeAway() {
		return 1
	}
	return p.Copies
}

// PolicyShare is a share that a policy selects.
type PolicyShare struct {
	Share    string      `json:"share"`
	Pool     string      `json:"pool"`
	Copies   int64       `json:"copies"`             // confirmed and current
	Away     int64       `json:"away,omitempty"`     // further copies whose places are away as planned
	Targets  []string    `json:"targets"`            // APPLIANCE:POOL
	Shortage phrase.Text `json:"shortage,omitempty"` // why it has too few targets
	Hint     hint.Hint   `json:"hint,omitzero"`

	PartOf string `json:"part_of,omitempty"` // see Protection
}

// SkippedShare is a share that a policy leaves out.
type SkippedShare struct {
	Share  string `json:"share"`
	Pool   string `json:"pool"`
	Reason string `json:"reason"`
}

// SetPolicy adds or edits a policy. In an edit, omitted fields keep their values. A new policy needs All
// or Shares, To or Copies, and an interval or schedule. Shares, Exclude and To state whole lists.
type SetPolicy struct {
	Name                string     `json:"policy"`
	All                 bool       `json:"all,omitempty"`
	Shares              []string   `json:"shares,omitempty"` // patterns such as photos, home/* or tank:*
	Exclude             []string   `json:"exclude,omitzero"` // an empty list removes the exclusions
	To                  []string   `json:"to,omitempty"`
	Copies              int64      `json:"copies,omitempty"`
	ReplaceAfterSeconds *int64     `json:"replace_after_seconds,omitempty"` // default: 3 days
	Enabled             *bool      `json:"enabled,omitempty"`               // also switches its tasks
	Set                 task.Patch `json:"set,omitzero"`                    // also applies to its tasks

	// An edit takes the entries in Remove from the lists of the policy, and then appends those in Add.
	Add    PolicyEntries `json:"add,omitzero"`
	Remove PolicyEntries `json:"remove,omitzero"`
	Dry
}

// PolicyEntries are entries of the lists of a policy.
type PolicyEntries struct {
	Shares  []string `json:"shares,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
	To      []string `json:"to,omitempty"`
}

// IsZero reports whether there are no entries.
func (e PolicyEntries) IsZero() bool { return len(e.Shares)+len(e.Exclude)+len(e.To) == 0 }

// PolicyRequest selects a policy by name or unique prefix.
type PolicyRequest struct {
	Policy string `json:"-" query:"policy"`
}

// RemovePolicy removes a policy and archives its tasks. It deletes no snapshot.
type RemovePolicy struct {
	Policy    string `json:"-" query:"policy"`
	KeepTasks bool   `json:"keep_tasks,omitempty"` // its tasks continue without a policy
	Dry
}

// PolicyChange is the response to a change of a policy.
type PolicyChange struct {
	Policy    Policy      `json:"policy"`
	Unchanged bool        `json:"unchanged,omitempty"`
	Placed    []Placement `json:"placed,omitempty"`   // the new tasks
	Archived  []string    `json:"archived,omitempty"` // names of tasks
	Plan      *Plan       `json:"plan,omitempty"`

	// Caveats say where the request does something else than its author may expect. They need no confirmation.
	Caveats []phrase.Text `json:"caveats,omitempty"`

	Loads   []PlaceLoad   `json:"loads,omitempty"`
	Ignored *IgnoredFiles `json:"ignored,omitempty"`

	History *HistoryChange `json:"history,omitempty"` // of its existing tasks
}

// PlaceLoad sums up the first copies that a change of a policy wants in one place. Its estimates ignore compression.
type PlaceLoad struct {
	Target        string `json:"target"` // APPLIANCE:POOL
	EstimateBytes int64  `json:"estimate_bytes"`
	RoomBytes     *int64 `json:"room_bytes,omitempty"` // free, less reserves and earlier first copies; nil if unknown
	TooSmall      bool   `json:"too_small"`

	ParallelTasks            int64   `json:"parallel_tasks"`
	PlaceLimitBytesPerSecond int64   `json:"place_limit_bytes_per_second,omitempty"` // of the appliance or vault
	LimitBytesPerSecond      int64   `json:"limit_bytes_per_second,omitempty"`       // the lower of that and the sum for ParallelTasks
	EstimateSeconds          float64 `json:"estimate_seconds,omitempty"`             // only with a limit
}

// Placement is a new copy of a share.
type Placement struct {
	Share         string `json:"share"`
	Target        string `json:"target"` // APPLIANCE:POOL
	EstimateBytes int64  `json:"estimate_bytes"`
	Reason        string `json:"reason"`

	PartOf string `json:"part_of,omitempty"` // see Protection
}

// Site names the location of an appliance. It is empty if none is set.
type Site struct {
	Site string `json:"site"`
}

// DrainAppliance moves the copies of this appliance's shares away from another one. Repeating it
// reports the progress.
type DrainAppliance struct {
	Appliance string `json:"-" query:"appliance"`
	Undo      bool   `json:"undo,omitempty"` // allow copies there again
	To        string `json:"to,omitempty"`   // the appliance that takes its place; empty keeps an earlier choice
	Dry
}

// Drain is the progress of a drain.
type Drain struct {
	Appliance  string        `json:"appliance"`
	Placed     []Placement   `json:"placed,omitempty"`
	Remaining  []string      `json:"remaining"`         // local tasks that still send to it
	Blocked    []PolicyShare `json:"blocked,omitempty"` // shares for which no other place was found
	Dependants []string      `json:"dependants"`        // other sources that still rely on it, or may
	Plan       *Plan         `json:"plan,omitempty"`

	Successor string         `json:"successor,omitempty"` // the appliance that was chosen to take its place
	Shares    []DrainedShare `json:"shares,omitempty"`    // that this appliance sends to it or has a copy of there
	Complete  bool           `json:"complete"`            // every share is DrainMoved, and there are no Dependants
	History   *HistoryChange `json:"history,omitempty"`   // what only it has of the shares that are DrainHistoryBlocked

	// Ending the drain reverts neither of the next two effects.
	TrustsSuccessor bool     `json:"trusts_successor,omitempty"` // this request lets all policies choose Successor
	Policies        []string `json:"policies,omitempty"`         // in which Successor replaces it once no task sends there
	Superseded      []string `json:"superseded,omitempty"`       // unconfirmed replacements to other places that this request archives
}

// DrainState says how far the copy of a share has moved away from a drained appliance.
type DrainState string

// The states.
const (
	DrainCopying  DrainState = "copying"   // its replacement is not confirmed yet
	DrainBlocked  DrainState = "blocked"   // it still has its task, and no replacement
	DrainMoved    DrainState = "moved"     // its task has stopped, and another place has an intact copy that is as new, with its history
	DrainOnlyCopy DrainState = "only_copy" // no task sends it, and only drained places have such a copy, if any

	DrainCopyingHistory DrainState = "copying_history" // like DrainMoved, but the history is on its way
	DrainHistoryBlocked DrainState = "history_blocked" // like DrainMoved, but some of the history cannot move at present
)

// DrainedShare is the progress of one share in a drain.
type DrainedShare struct {
	Share string     `json:"share"`
	Pool  string     `json:"pool,omitempty"`
	State DrainState `json:"state"`
	To    string     `json:"to,omitempty"`   // the appliance with the new copy
	Task  string     `json:"task,omitempty"` // that makes the new copy

	// These describe DrainCopyingHistory, DrainHistoryBlocked, and a DrainOnlyCopy whose share has no task.
	SnapshotsLeft int         `json:"snapshots_left,omitempty"` // 0 until they are counted
	Reason        phrase.Text `json:"reason,omitempty"`         // what is left, or why it cannot move
	Hint          hint.Hint   `json:"hint,omitzero"`

	PartOf string `json:"-"` // see Protection
}

// TrustAppliance lets policies and drains put copies of this appliance's shares on another one.
type TrustAppliance struct {
	Appliance string `json:"-" query:"appliance"`
	Undo      bool   `json:"undo,omitempty"` // withdraw the trust, and stop the tasks that policies chose for it
	Dry
}

// TrustChange is the response to TrustAppliance.
type TrustChange struct {
	Appliance string      `json:"appliance"`
	ID        string      `json:"id"`
	Trusted   bool        `json:"trusted"`
	Unchanged bool        `json:"unchanged,omitempty"`
	Placed    []Placement `json:"placed,omitempty"`    // the new tasks
	Archived  []string    `json:"archived,omitempty"`  // names of tasks
	Remaining []string    `json:"remaining,omitempty"` // tasks that still send to it because they or their policies name it
	Resumed   []string    `json:"resumed,omitempty"`   // recovered tasks that waited for the trust
	Plan      *Plan       `json:"plan,omitempty"`
}

// Apply adds or changes the policies, tasks and grants that a TOML document describes.
type Apply struct {
	TOML string `json:"toml"`
	Dry
}

// Applied is the response to Apply.
type Applied struct {
	Changed  bool          `json:"changed"`
	Changes  []Fact        `json:"changes"`
	Warnings []phrase.Text `json:"warnings,omitempty"`

	Placed  []Placement    `json:"placed,omitempty"` // the copies that policies add
	History *HistoryChange `json:"history,omitempty"`
}
