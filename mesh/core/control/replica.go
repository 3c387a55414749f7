package control

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/phrase"
)

// Replica describes a replica stored on this appliance.
type Replica struct {
	Name           string      `json:"replica"`           // SHARE@SOURCE
	Address        string      `json:"address,omitempty"` // Name, or a longer form if several replicas have that name
	Task           string      `json:"task,omitempty"`
	Source         string      `json:"source"`
	Share          string      `json:"share"`
	Pool           string      `json:"pool"`
	EverySeconds   int64       `json:"every_seconds,omitempty"`
	KeepTarget     string      `json:"keep_target,omitempty"` // the retention policy that the source set
	LastReceivedAt time.Time   `json:"last_received_at,omitzero"`
	VerifiedAt     time.Time   `json:"verified_at,omitzero"` // when it was last compared with its source
	RestoredAt     time.Time   `json:"restored_at,omitzero"` // when a restore was last tried
	LagSeconds     *float64    `json:"lag_seconds,omitempty"`
	Health         CopyHealth  `json:"health,omitzero"`
	State          State       `json:"state"`
	Reason         phrase.Text `json:"reason,omitempty"`
	PromotedAs     string      `json:"promoted_as,omitempty"` // the share here that it became
	Path           string      `json:"path,omitempty"`
	Snapshots      *int64      `json:"snapshots,omitempty"`
	EstimatedBytes int64       `json:"estimated_bytes,omitempty"` // space of all snapshots together
	Progress       *Run        `json:"progress,omitempty"`        // the active run

	Relayed    bool `json:"relayed,omitempty"`    // its source forwards a replica
	Unverified bool `json:"unverified,omitempty"` // as in Copy

	MassChange   MassChange `json:"mass_change,omitzero"`    // the earliest that is not acknowledged
	Guard        string     `json:"guard,omitempty"`         // as in SetGuard; empty if its grant decides
	RoutineFiles int64      `json:"routine_files,omitempty"` // as in Routine.Files

	// Unlike names, these identifiers are never changed or reused.
	SourceID  certs.ID   `json:"source_id,omitzero"`
	ShareUUID btrfs.UUID `json:"share_uuid,omitzero"` // origin of the newest snapshot

	PartOf string `json:"-"` // see Protection
}

// MassChange is an alarm of the mass-change guard. The zero value means none.
type MassChange struct {
	Snapshot    string    `json:"snapshot"`     // from before the change
	Files       int64     `json:"files"`        // in that snapshot
	Lost        int64     `json:"lost"`         // of those, deleted or rewritten when the alarm was raised
	PinnedUntil time.Time `json:"pinned_until"` // by the target's clock
}

// LocateSnapshot asks for the directory of a snapshot of a local replica. Snapshot is a name or a time, and defaults to the newest.
type LocateSnapshot struct {
	Replica  string `json:"-" query:"replica"`
	Snapshot string `json:"-" query:"snapshot"`
}

// SnapshotPath is the response to LocateSnapshot.
type SnapshotPath struct {
	Snapshot string `json:"snapshot"`
	Path     string `json:"path"`
}

// DeleteReplica deletes a local replica and all its snapshots. The name must not be abbreviated. Pool selects
// among replicas of the same name.
type DeleteReplica struct {
	Replica string `json:"-" query:"replica"`
	Pool    string `json:"pool,omitempty"`
	Dry
}

// DeletedReplica is the response to DeleteReplica.
type DeletedReplica struct {
	Replica   string    `json:"replica"`
	Source    string    `json:"source"`
	Pool      string    `json:"pool"`
	Snapshots int64     `json:"snapshots"`
	TakenAt   time.Time `json:"taken_at"`            // time of the newest snapshot
	LastCopy  bool      `json:"last_copy,omitempty"` // neither the share nor another copy is known to exist
	Plan      *Plan     `json:"plan,omitempty"`
	// LeftOutElsewhere names patterns of the remaining copies, if each of those may lack files that this one has.
	LeftOutElsewhere string `json:"left_out_elsewhere,omitempty"`
	HasDeletedFiles  bool   `json:"has_deleted_files,omitempty"` // that none of its snapshots has

	History *HistoryChange `json:"history,omitempty"`
}

// Conflicts lists the files of a share that changed since the newest common snapshot. Files may be truncated;
// Count is the total.
type Conflicts struct {
	Task  string         `json:"task"`
	Share string         `json:"share"`
	Path  string         `json:"path"` // of the share
	Base  string         `json:"base"` // the common snapshot
	Count int64          `json:"count"`
	Files []ConflictFile `json:"files"`
}

// ConflictFile is a file that was made or changed.
type ConflictFile struct {
	Path       string    `json:"path"` // relative to the share
	New        bool      `json:"new,omitempty"`
	Bytes      int64     `json:"bytes"`
	ModifiedAt time.Time `json:"modified_at"`
}
