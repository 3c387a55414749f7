package control

import "btrmesh/internal/hint"

// The settings of a replica's guard that are not a percentage.
const (
	GuardDefault  = "default"  // that of its grant
	GuardOff      = "off"      // no alarms
	GuardRotating = "rotating" // only the loss within one run counts
)

// SetGuard sets the mass-change guard of one local replica. If none has that name, it sets the source's guard of a local share.
type SetGuard struct {
	Replica string `json:"-" query:"replica"`
	Guard   string `json:"guard"` // a percentage, or one of the Guard constants
	Dry
}

// GuardChange is the response to SetGuard.
type GuardChange struct {
	Replica      string   `json:"replica"`
	OnSource     bool     `json:"on_source,omitempty"` // Replica names a share, whose copies keep their own settings
	Guard        string   `json:"guard"`
	Acknowledged []string `json:"acknowledged,omitempty"` // the snapshots whose alarms have ended
	Unchanged    bool     `json:"unchanged,omitempty"`
	Plan         *Plan    `json:"plan,omitempty"`

	EndedRoutine bool `json:"ended_routine,omitempty"` // GuardDefault has withdrawn the answer of Acknowledge.Routine
	// RoutineFiles is the largest loss that still raises no alarm by such an answer, or zero.
	RoutineFiles int64 `json:"routine_files,omitempty"`
}

// Routine is the owner's answer that a share's mass changes are normal.
type Routine struct {
	Share string    `json:"share"`
	Files int64     `json:"files"` // the largest loss that raises no alarm without evidence of an attack
	Undo  hint.Hint `json:"undo"`  // the command that withdraws the answer

	Next hint.List `json:"next,omitempty"` // the commands for the targets that have yet to get the same answer
}

// Acknowledge ends the mass-change alarms that this appliance has raised, and its own warnings about those
// that others have raised for its shares. Only with the owner's passphrase does it end the alarms of another appliance.
type Acknowledge struct {
	Shares []string `json:"shares,omitempty"` // with their nested subvolumes; none means all
	From   string   `json:"from,omitempty"`   // only the shares of this appliance
	// Within leaves out all other shares. Unlike Shares, it does not end the alarms that need a share to be named.
	Within []string `json:"within,omitempty"`
	// Snapshot ends only the alarms of that snapshot, of either kind. It needs exactly one share, task or replica.
	Snapshot string `json:"snapshot,omitempty"`
	// NewerWork ends the alarms about work that a restore left out instead. Retention may then delete it.
	NewerWork bool `json:"newer_work,omitempty"`
	// Routine also declares changes of up to twice the size normal for Shares, which must not be empty.
	Routine bool `json:"routine,omitempty"`
	Dry
}

// Acknowledged is the response to Acknowledge.
type Acknowledged struct {
	Changes   []SnapshotChange `json:"changes"`
	Shares    []string         `json:"shares,omitempty"`    // each share of Changes and Accepted once, sorted
	Accepted  []string         `json:"accepted,omitempty"`  // local shares whose alarms elsewhere no longer cause a warning here
	Elsewhere []string         `json:"elsewhere,omitempty"` // the appliances that have alarms of their own about the shares
	Undecided hint.List        `json:"undecided,omitempty"` // a hint for each share whose alarm ends only if the share is named
	Plan      *Plan            `json:"plan,omitempty"`

	Parts []string `json:"parts,omitempty"` // those of Shares that are nested in another

	Routines []Routine `json:"routines,omitempty"`

	Others []Part[Acknowledged] `json:"others,omitempty"`
}
