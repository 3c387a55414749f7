package inventory

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/ignore"
	"btrmesh/state/task"
)

// CopyState is the condition of the newest snapshot of a replica.
type CopyState string

// The states of a copy. Only Intact counts as protection.
const (
	Intact   CopyState = "intact"
	Damaged  CopyState = "damaged"  // unreadable, or verification found a difference
	Modified CopyState = "modified" // made writable or changed after it was received
	Promoted CopyState = "promoted" // a live share took over from it

	Unconfirmed CopyState = "unconfirmed" // intact, but in a vault whose key the owner has not entered
	Empty       CopyState = "empty"       // its patterns leave out every file of the share; package health derives this
)

// Copy is a replica as its holder found it on disk.
type Copy struct {
	ID       ReplicaID  `json:"id"`
	Address  string     `json:"address"` // selects it in commands on the holder
	PoolName string     `json:"pool_name"`
	State    CopyState  `json:"state"`
	Share    btrfs.UUID `json:"share,omitzero"`    // the subvolume that the newest snapshot was taken of
	ShareID  btrfs.UUID `json:"share_id,omitzero"` // of that share
	Snapshot btrfs.UUID `json:"snapshot,omitzero"` // the newest
	Sequence uint64     `json:"sequence,omitzero"` // of that snapshot, as in model.Provenance

	// Further facts about that snapshot. See Inventory.Position.
	SnapshotName string           `json:"snapshot_name,omitempty"`
	Exact        bool             `json:"exact,omitempty"`
	Forks        model.Forks      `json:"forks,omitempty"`
	Epochs       model.Epochs     `json:"epochs,omitempty"`
	Ignored      ignore.Filter    `json:"ignored,omitzero"`
	Remainder    ignore.Remainder `json:"remainder,omitempty"`

	StoredOn btrfs.UUID `json:"stored_on,omitzero"` // as in pools.View

	SentBy string `json:"-"` // the name that its source had at the time; known only on the holder

	TakenAt    time.Time `json:"taken_at,omitzero"`
	AsOf       time.Time `json:"as_of,omitzero"` // when the sender last had nothing newer
	VerifiedAt time.Time `json:"verified_at,omitzero"`
	ObservedAt time.Time `json:"observed_at"`
	Offline    bool      `json:"offline,omitempty"`   // its pool is unavailable; the rest is as of ObservedAt
	InMemory   bool      `json:"in_memory,omitempty"` // its vault is on a tmpfs; it is then Offline too

	OldestAt time.Time     `json:"oldest_at,omitzero"` // the earliest time of an intact snapshot, by its source's clock
	Thinned  model.Thinned `json:"thinned,omitzero"`

	EarlierShares []btrfs.UUID  `json:"earlier_shares,omitempty"` // other subvolumes of which it has an intact snapshot
	DamagedShares []btrfs.UUID  `json:"damaged_shares,omitempty"` // subvolumes whose snapshots verification put in doubt
	SourceDamaged bool          `json:"source_damaged,omitempty"` // verification could not read the source
	Inherited     bool          `json:"inherited,omitempty"`      // its source was replaced and has sent nothing since
	Archived      bool          `json:"archived,omitempty"`       // it is Inherited, and the replaced source had archived its task
	Unverified    bool          `json:"unverified,omitempty"`     // see Replica.IsUnverified
	Promotion     Promotion     `json:"promotion,omitzero"`
	Settings      task.Settings `json:"settings,omitzero"` // as far as runs convey them

	DamagedHistory int `json:"damaged_history,omitempty"` // counts Replica.DamagedHistory

	ListsParts bool   `json:"lists_parts,omitempty"` // Parts is known
	Parts      []Part `json:"parts,omitempty"`       // that the newest snapshot needs to be whole

	Alarms     []model.Alarm `json:"alarms,omitempty"`
	Accepted   []model.Alarm `json:"-"` // alarms that no longer count on this appliance, their source
	MassChange MassChange    `json:"mass_change,omitzero"`
	Repairable bool          `json:"repairable,omitempty"` // its damage consists only of unreadable files

	Guard        model.GuardSetting `json:"guard,omitzero"`        // in force
	Acknowledged model.Point        `json:"acknowledged,omitzero"` // the owner has accepted the mass changes up to here
	Routine      model.Routine      `json:"routine,omitempty"`     // the replica's own; see Service.RoutineOf
	// SeeksEvidence means that its guard samples the changed files. A vault only counts them.
	SeeksEvidence bool `json:"seeks_evidence,omitempty"`
}

// AwaitsRecovery reports whether a recovery by the successor of its source would continue c.
func (c Copy) AwaitsRecovery() bool { return c.Inherited && !c.Archived && c.State == Intact }

// setNewest describes the newest snapshot of c.
func (c *Copy) setNewest(s model.Snapshot) {
	position := s.Position()
	c.Share = s.Share
	c.Snapshot = s.Origin
	c.SnapshotName = s.Name
	c.Sequence = position.Sequence
	c.Exact = position.Exact
	c.Forks = position.Forks
	c.Epochs = position.Epochs.Recent()
	c.Ignored = s.Provenance.Ignored
	c.Remainder = s.Provenance.Remainder
	c.setParts(s.Provenance)
}

// Part is a subvolume that is nested directly in a share.
type Part struct {
	Path  string     `json:"path"`
	Share btrfs.UUID `json:"share"`
}

// MassChange is the earliest alarm of that kind. The zero value means none.
type MassChange struct {
	Snapshot    string    `json:"snapshot"`
	Files       int64     `json:"files"`
	Lost        int64     `json:"lost"`
	PinnedUntil time.Time `json:"pinned_until"`
}

// Promotion is the live share that was made from a replica.
type Promotion struct {
	Subvolume btrfs.UUID `json:"subvolume,omitzero"`
	Name      string     `json:"name"`
	Snapshot  btrfs.UUID `json:"snapshot,omitzero"` // that it started from; zero if its holder cannot end a promotion
}
