package control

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
}

// Acknowledge ends the mass-change alarms that this appliance has raised, and its own warnings about those
// that others have raised for its shares. It cannot end the alarms of another appliance.
type Acknowledge struct {
	Shares []string `json:"shares,omitempty"` // with their nested subvolumes; none means all
	From   string   `json:"from,omitempty"`   // only the shares of this appliance
	// NewerWork ends the alarms about work that a restore left out instead. Retention may then delete it.
	NewerWork bool `json:"newer_work,omitempty"`
	Dry
}

// Acknowledged is the response to Acknowledge.
type Acknowledged struct {
	Changes   []SnapshotChange `json:"changes"`
	Shares    []string         `json:"shares,omitempty"`    // each share of Changes and Accepted once, sorted
	Accepted  []string         `json:"accepted,omitempty"`  // local shares whose alarms elsewhere no longer cause a warning here
	Elsewhere []string         `json:"elsewhere,omitempty"` // the appliances that have alarms of their own about the shares
	Undecided []string         `json:"undecided,omitempty"` // a hint for each share whose alarm ends only if the share is named
	Plan      *Plan            `json:"plan,omitempty"`

	Parts []string `json:"parts,omitempty"` // those of Shares that are nested in another
}
