package control

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
)

// Replica is one replica on this appliance, the Receive side's row.
type Replica struct {
	Name           string    `json:"replica"`           // SHARE@SOURCE
	Address        string    `json:"address,omitempty"` // Name, or a longer form if several replicas have that name
	Task           string    `json:"task,omitempty"`
	Source         string    `json:"source"`
	Share          string    `json:"share"`
	Pool           string    `json:"pool"`
	EverySeconds   int64     `json:"every_seconds,omitempty"`
	KeepTarget     string    `json:"keep_target,omitempty"` // the retention policy that the source set
	LastReceivedAt time.Time `json:"last_received_at,omitzero"`
	VerifiedAt     time.Time `json:"verified_at,omitzero"` // when it was last compared with its source
	RestoredAt     time.Time `json:"restored_at,omitzero"` // when a restore was last tried
	LagSeconds     *float64  `json:"lag_seconds,omitempty"`
	State          State     `json:"state"`
	Reason         string    `json:"reason,omitempty"`
	PromotedAs     string    `json:"promoted_as,omitempty"` // the share here that it became
	Path           string    `json:"path,omitempty"`
	Snapshots      *int64    `json:"snapshots,omitempty"`
	Progress       *Run      `json:"progress,omitempty"` // the run going on

	// Names change and are given anew, these are not.
	SourceID  certs.ID   `json:"source_id,omitzero"`
	ShareUUID btrfs.UUID `json:"share_uuid,omitzero"` // that the newest snapshot was taken of
}

// SnapshotsRequest asks for the snapshots of a replica here, SHARE@SOURCE by a unique
// prefix, or for one of them, likewise. The newest comes first.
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
	KeptBy          []string  `json:"kept_by,omitempty"`          // why retention leaves it
	Problem         string    `json:"problem,omitempty"`          // why it cannot be used as it is
	Path            string    `json:"path"`
}

// RestoreReplica asks for a writable share called As of a snapshot of a replica, of the
// newest unless Snapshot names one.
type RestoreReplica struct {
	Replica  string `json:"-" query:"replica"`
	Snapshot string `json:"snapshot,omitempty"`
	As       string `json:"as"`
	Dry
}

// PromoteReplica asks to make a replica the live share here, called As or as at its source.
type PromoteReplica struct {
	Replica string `json:"-" query:"replica"`
	As      string `json:"as,omitempty"`
	Dry
}

// DeleteReplica asks to delete a replica here with all its snapshots. Its name has to be given
// in full, and Pool where several pools have one of that name.
type DeleteReplica struct {
	Replica string `json:"-" query:"replica"`
	Pool    string `json:"pool,omitempty"`
	Dry
}

// DeletedReplica is what was deleted.
type DeletedReplica struct {
	Replica   string    `json:"replica"`
	Source    string    `json:"source"`
	Pool      string    `json:"pool"`
	Snapshots int64     `json:"snapshots"`
	TakenAt   time.Time `json:"taken_at"`            // the newest of them
	LastCopy  bool      `json:"last_copy,omitempty"` // neither the share nor another copy is known to exist
	Plan      *Plan     `json:"plan,omitempty"`
}

// ReverseReplica asks for a task that sends a promoted share back to where it came from.
// Pool is one there; empty: that of the old share.
type ReverseReplica struct {
	Replica      string `json:"-" query:"replica"`
	Pool         string `json:"pool,omitempty"`
	EverySeconds int64  `json:"every_seconds"`
	Dry
}

// ReversedReplica is the task that sends a promoted share back, and its first run.
type ReversedReplica struct {
	Task          *Task  `json:"task,omitempty"`
	Base          string `json:"base,omitempty"` // snapshot that both sides have; absent: none, or it is not known yet
	EstimateBytes *int64 `json:"estimate_bytes,omitempty"`
	Plan          *Plan  `json:"plan,omitempty"`
}

// RestoredShare is the share that a snapshot of a replica became, or would become.
type RestoredShare struct {
	Appliance string    `json:"appliance"`
	Replica   string    `json:"replica"`
	Source    string    `json:"source"`
	Task      string    `json:"task,omitempty"` // of the source
	Snapshot  string    `json:"snapshot"`
	TakenAt   time.Time `json:"taken_at"`
	Share     string    `json:"share"`
	Pool      string    `json:"pool"`
	Path      string    `json:"path"`

	EverySeconds int64     `json:"every_seconds,omitempty"` // of the task of the source
	SourceOnline bool      `json:"source_online,omitempty"`
	SourceSeenAt time.Time `json:"source_seen_at,omitzero"` // if it is not online
	Warning      string    `json:"warning,omitempty"`       // known defects of the snapshot
	Plan         *Plan     `json:"plan,omitempty"`
}

// Conflicts are the files of a share that changed since the newest snapshot that both sides
// hold. Files is bounded, Count is not.
type Conflicts struct {
	Task  string         `json:"task"`
	Share string         `json:"share"`
	Path  string         `json:"path"` // of the share
	Base  string         `json:"base"` // that snapshot
	Count int64          `json:"count"`
	Files []ConflictFile `json:"files"`
}

// ConflictFile is a file that was made or changed.
type ConflictFile struct {
	Path       string    `json:"path"` // below the share
	New        bool      `json:"new,omitempty"`
	Bytes      int64     `json:"bytes"`
	ModifiedAt time.Time `json:"modified_at"`
}

// Operation is long work that is no run, such as the verification of a replica. The last
// one of a followed operation has an end, and nothing comes after it.
type Operation struct {
	Kind           string        `json:"kind"`    // verify
	Subject        string        `json:"subject"` // what it is about: a replica
	StartedAt      time.Time     `json:"started_at"`
	EndedAt        time.Time     `json:"ended_at,omitzero"`
	DoneBytes      int64         `json:"done_bytes"`
	BytesPerSecond *float64      `json:"bytes_per_second,omitempty"` // over about 10 s
	Verified       *Verification `json:"verified,omitempty"`
	Error          *Error        `json:"error,omitempty"` // why it failed, or what it found wrong
}

// Verification is what was found to be right.
type Verification struct {
	Snapshots int64  `json:"snapshots"`           // read-only, with the UUIDs that were recorded
	Compared  string `json:"compared,omitempty"`  // snapshot whose tree is that of the source
	ReadBytes int64  `json:"read_bytes,omitzero"` // of it
	// Spoilt tells of older snapshots that are not as they were received.
	Spoilt []Condition `json:"spoilt,omitempty"`
}

// VerifyReplica begins to verify a replica here, or follows who does. Deep compares the
// newest snapshot with the source's, all of both is read for that. Cancel ends it.
type VerifyReplica struct {
	Replica string `json:"-" query:"replica"`
	Deep    bool   `json:"deep,omitempty"`
	// Restored compares a restored copy instead, which is removed again; with Deep alone.
	Restored bool `json:"restored,omitempty"`
	Cancel   bool `json:"cancel,omitempty"`
}
