package control

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

// Replica describes a replica stored on this appliance.
type Replica struct {
	Name           string     `json:"replica"`           // SHARE@SOURCE
	Address        string     `json:"address,omitempty"` // Name, or a longer form if several replicas have that name
	Task           string     `json:"task,omitempty"`
	Source         string     `json:"source"`
	Share          string     `json:"share"`
	Pool           string     `json:"pool"`
	EverySeconds   int64      `json:"every_seconds,omitempty"`
	KeepTarget     string     `json:"keep_target,omitempty"` // the retention policy that the source set
	LastReceivedAt time.Time  `json:"last_received_at,omitzero"`
	VerifiedAt     time.Time  `json:"verified_at,omitzero"` // when it was last compared with its source
	RestoredAt     time.Time  `json:"restored_at,omitzero"` // when a restore was last tried
	LagSeconds     *float64   `json:"lag_seconds,omitempty"`
	Health         CopyHealth `json:"health,omitzero"`
	State          State      `json:"state"`
	Reason         string     `json:"reason,omitempty"`
	PromotedAs     string     `json:"promoted_as,omitempty"` // the share here that it became
	Path           string     `json:"path,omitempty"`
	Snapshots      *int64     `json:"snapshots,omitempty"`
	EstimatedBytes int64      `json:"estimated_bytes,omitempty"` // space of all snapshots together
	Progress       *Run       `json:"progress,omitempty"`        // the active run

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

// AcknowledgeReplica ends the alarm of one snapshot of a local replica, or else all of its mass-change
// warnings. The snapshots from before a mass change stay pinned.
type AcknowledgeReplica struct {
	Replica  string `json:"-" query:"replica"`
	Snapshot string `json:"snapshot,omitempty"`
	Dry
}

// SnapshotsRequest lists the snapshots of a local replica, newest first, or only the one named by Snapshot.
// Both names may be unique prefixes.
type SnapshotsRequest struct {
	Replica  string `json:"-" query:"replica"`
	Snapshot string `json:"-" query:"snapshot"`
}

// ReplicaSnapshot is one committed snapshot of a replica.
type ReplicaSnapshot struct {
	Name            string    `json:"snapshot"`
	TakenAt         time.Time `json:"taken_at"` // by the source's clock
	CommittedAt     time.Time `json:"committed_at"`
	Run             uint64    `json:"run"`
	ReferencedBytes *int64    `json:"referenced_bytes,omitempty"` // known where the pool has quotas
	KeptBy          []string  `json:"kept_by,omitempty"`          // retention rules that keep it
	Problem         string    `json:"problem,omitempty"`          // why it cannot be used as it is
	Path            string    `json:"path"`
}

// RestoreReplica creates the writable share As from a snapshot of a replica. Snapshot defaults to the newest.
type RestoreReplica struct {
	Replica  string `json:"-" query:"replica"`
	Snapshot string `json:"snapshot,omitempty"`
	As       string `json:"as"`
	Pool     string `json:"pool,omitempty"` // of the new share, if the replica is in a vault
	fileapi.Tolerance
	fileapi.Bandwidth
	Dry
}

// PromoteReplica turns a local replica into the live share. As defaults to the share's name on the source.
type PromoteReplica struct {
	Replica string `json:"-" query:"replica"`
	As      string `json:"as,omitempty"`
	fileapi.Tolerance
	fileapi.Bandwidth
	Dry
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

	History *HistoryChange `json:"history,omitempty"`
}

// ReverseReplica adds a task that replicates a promoted share back to its old source. Pool is a pool on that
// appliance and defaults to the pool of the old share.
type ReverseReplica struct {
	Replica      string `json:"-" query:"replica"`
	Pool         string `json:"pool,omitempty"`
	EverySeconds int64  `json:"every_seconds"`
	Dry
}

// ReversedReplica is the task that sends a promoted share back, and its first run.
type ReversedReplica struct {
	Task          *Task  `json:"task,omitempty"`
	Base          string `json:"base,omitempty"` // common snapshot; empty if there is none or it is not yet known
	EstimateBytes *int64 `json:"estimate_bytes,omitempty"`
	Resumed       bool   `json:"resumed,omitempty"` // the task existed before and continues with this share
	Plan          *Plan  `json:"plan,omitempty"`
}

// RestoredShare describes the share that a restore or promotion created, or would create.
type RestoredShare struct {
	Appliance string    `json:"appliance"`
	Replica   string    `json:"replica"`
	Source    string    `json:"source"`
	Task      string    `json:"task,omitempty"` // the task on the source
	Snapshot  string    `json:"snapshot"`
	TakenAt   time.Time `json:"taken_at"`
	Share     string    `json:"share"`
	Pool      string    `json:"pool"`
	Path      string    `json:"path"`

	EverySeconds int64     `json:"every_seconds,omitempty"` // interval of that task
	SourceOnline bool      `json:"source_online,omitempty"`
	SourceSeenAt time.Time `json:"source_seen_at,omitzero"` // if it is not online
	Warning      string    `json:"warning,omitempty"`       // known defects of the snapshot
	Nested       int64     `json:"nested,omitempty"`        // number of nested subvolumes that it includes
	Plan         *Plan     `json:"plan,omitempty"`

	SourceRemoved bool `json:"source_removed,omitempty"` // the source is no longer a member
	HandedOver    bool `json:"handed_over,omitempty"`    // the source has stopped writes and sent its last changes

	Restore  *RestorePlan `json:"restore_plan,omitempty"`
	Next     hint.List    `json:"next,omitempty"`
	CopyHint hint.Hint    `json:"copy_hint,omitzero"` // the command that gives a promoted share its first task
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

// Operation is the progress of a long-running job other than a run, such as a verification. In a stream, only
// the last item has EndedAt set.
type Operation struct {
	Kind           string         `json:"kind"`               // such as verify, repair, restore or rollback
	Subject        string         `json:"subject"`            // for example, the replica's name
	Snapshot       string         `json:"snapshot,omitempty"` // that a restore was asked for
	Warning        string         `json:"warning,omitempty"`  // how the result falls short
	Step           string         `json:"step,omitempty"`     // the part that is in progress
	StartedAt      time.Time      `json:"started_at"`
	EndedAt        time.Time      `json:"ended_at,omitzero"`
	DoneBytes      int64          `json:"done_bytes"`
	BytesPerSecond *float64       `json:"bytes_per_second,omitempty"` // over about 10 s
	Verified       *Verification  `json:"verified,omitempty"`
	Checked        *VaultCheck    `json:"checked,omitempty"`
	Pruned         *VaultPrune    `json:"pruned,omitempty"`
	Error          *problem.Error `json:"error,omitempty"` // why it failed, or what it found wrong

	Restore *RestorePlan `json:"restore_plan,omitempty"` // at the end of a restore of shares
	// WarningList has the warnings that Warning joins. Only restores and recoveries set it.
	WarningList []string  `json:"warning_list,omitempty"`
	Next        hint.List `json:"next,omitempty"`
	// ReplicationWaits is set at the end of a recovery if a place of its shares cannot be written. A warning names it.
	ReplicationWaits bool `json:"replication_waits,omitempty"`
}

// Verification is the result of a successful verification. Its counts include the nested replicas.
type Verification struct {
	Snapshots int64  `json:"snapshots"`           // read-only, with the UUIDs that were recorded
	Compared  string `json:"compared,omitempty"`  // snapshot whose contents match the source
	ReadBytes int64  `json:"read_bytes,omitzero"` // bytes read from the compared snapshots
	Tested    string `json:"tested,omitempty"`    // older snapshot that was restored and read instead
	// Spoilt lists older snapshots that changed after they were received.
	Spoilt []Condition `json:"spoilt,omitempty"`
	Repair Repair      `json:"repair,omitzero"` // zero if nothing was repaired
	// Nested lists the replicas of nested subvolumes that were included.
	Nested []NestedVerification `json:"nested,omitempty"`
}

// NestedVerification is the result for the replica of a nested subvolume.
type NestedVerification struct {
	Replica  string `json:"replica"`
	Compared string `json:"compared,omitempty"`
	Repair   Repair `json:"repair,omitzero"`
}

// VerifyScope limits a verification or repair. By default it covers each nested subvolume that a restore
// would return. The test of a restore also fails if one has no replica.
type VerifyScope struct {
	NoNested     bool `json:"no_nested,omitempty"`     // cover only the given replica
	AllowMissing bool `json:"allow_missing,omitempty"` // that test passes over such subvolumes
}

// Repair counts the data that was replaced with the source's.
type Repair struct {
	Files        int64 `json:"files"`
	FetchedBytes int64 `json:"fetched_bytes"`
}

// RepairReplica verifies a local replica and commits a corrected copy of its newest snapshot if that is
// damaged. It attaches to a repair in progress. VerifyReplica.Cancel stops it.
type RepairReplica struct {
	Replica string `json:"-" query:"replica"`
	VerifyScope
}

// VerifyReplica starts verifying a local replica, or attaches to a verification in progress. Deep reads the
// whole newest snapshot on both sides and compares them. Cancel stops the verification.
type VerifyReplica struct {
	Replica string `json:"-" query:"replica"`
	Deep    bool   `json:"deep,omitempty"`
	// Restored compares a temporary restored copy instead. It requires Deep.
	Restored bool `json:"restored,omitempty"`
	Cancel   bool `json:"cancel,omitempty"`
	// Snapshot is the name or time of the snapshot to restore. It requires Restored, and excludes NoNested.
	Snapshot string `json:"snapshot,omitempty"`
	VerifyScope
}
