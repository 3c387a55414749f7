package control

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Snapshot is one state of a share, with the places that keep it.
type Snapshot struct {
	Name    string         `json:"snapshot"`
	UUID    btrfs.UUID     `json:"uuid,omitzero"` // on the source
	TakenAt time.Time      `json:"taken_at"`
	Changes *Changes       `json:"changes,omitempty"` // since the snapshot taken before it; nil if unknown
	Copies  []SnapshotCopy `json:"copies"`
}

// Changes counts the files that differ between two snapshots.
type Changes struct {
	Added    int64 `json:"added"`
	Modified int64 `json:"modified"`
	Deleted  int64 `json:"deleted"`
	Bytes    int64 `json:"bytes"` // of new data
}

// SnapshotCopy is a snapshot in one pool.
type SnapshotCopy struct {
	Appliance string      `json:"appliance"`
	Self      bool        `json:"self,omitempty"` // it is on this appliance
	Pool      string      `json:"pool"`
	Replica   string      `json:"replica,omitempty"` // empty on the source
	KeptBy    []string    `json:"kept_by,omitempty"` // empty if retention is about to delete it
	Pins      []Pin       `json:"pins,omitempty"`
	Problem   phrase.Text `json:"problem,omitempty"` // how it is damaged or modified
	Alarm     string      `json:"alarm,omitempty"`   // "mass_change" or "abandoned_branch" until it is acknowledged

	// Only the list of a replica in a local pool has these. The size needs quotas.
	Path            string `json:"path,omitempty"`
	ReferencedBytes *int64 `json:"referenced_bytes,omitempty"`

	// MissingParts has the paths of the nested subvolumes whose state of that time the pool lacks, except the excluded ones.
	MissingParts []string `json:"missing_parts,omitempty"`
}

// PinKind is the origin of a pin.
type PinKind string

// The kinds of pin.
const (
	PinManual PinKind = "manual"
	PinSource PinKind = "source" // on a replica: follows a PinManual on its source
	PinGuard  PinKind = "guard"  // set by the mass-change guard
	PinUndo   PinKind = "undo"   // set before a restore overwrites files
	PinPath   PinKind = "path"   // set when its path is printed; it stops only retention

	// PinBaseline marks a snapshot with which the guard compares new ones. It stops only retention.
	PinBaseline PinKind = "baseline"
)

// Pin keeps a snapshot from being deleted.
type Pin struct {
	Kind      PinKind   `json:"kind"`
	Note      string    `json:"note,omitempty"`
	CreatedAt time.Time `json:"created_at"`
	Until     time.Time `json:"until,omitzero"` // zero: until it is removed

	// Only a PinGuard has these fields.
	Files   int64 `json:"files,omitempty"`   // in the snapshot
	Lost    int64 `json:"lost,omitempty"`    // of those, deleted or rewritten when the pin was set
	Alarm   bool  `json:"alarm,omitempty"`   // the warning has not been acknowledged
	Routine bool  `json:"routine,omitempty"` // the change raised no alarm, because it is normal for the share
}

// ListSnapshots lists the snapshots of a share, newest first. Share names a local share, one of its
// tasks, or a local replica.
type ListSnapshots struct {
	Share string `json:"-" query:"share"`
}

// PinTerms are the options of a new pin.
type PinTerms struct {
	ForSeconds int64  `json:"for_seconds,omitempty"` // 0: no expiry
	Note       string `json:"note,omitempty"`        // at most 200 bytes
}

// CreateSnapshot snapshots a share that has a task, unless its newest snapshot is current, and starts its tasks.
type CreateSnapshot struct {
	Share string `json:"-" query:"share"`
	Pin   bool   `json:"pin,omitempty"` // implied by PinTerms
	PinTerms
}

// PinSnapshot pins a local snapshot, which is given by name or time.
type PinSnapshot struct {
	Share    string `json:"-" query:"share"`
	Snapshot string `json:"snapshot"`
	ForPath  bool   `json:"for_path,omitempty"` // set a PinPath instead of a PinManual
	PinTerms

	WithCopies *bool `json:"with_copies,omitempty"` // for a share, also pin it in every place; nil means true
}

// UnpinSnapshot removes all pins from the local copy of a snapshot.
type UnpinSnapshot struct {
	Share    string `json:"-" query:"share"`
	Snapshot string `json:"snapshot"`
	Dry
}

// DeleteSnapshots deletes the local copy of Snapshot, or all unprotected local snapshots that are older
// than the one that Before selects.
type DeleteSnapshots struct {
	Share    string `json:"-" query:"share"`
	Snapshot string `json:"snapshot,omitempty"`
	Before   string `json:"before,omitempty"`
	Dry
}

// SnapshotChange is the response to a request that creates, pins, unpins or deletes snapshots.
type SnapshotChange struct {
	Share     string        `json:"share"`
	Appliance string        `json:"appliance"`
	Snapshots []string      `json:"snapshots"`
	Unchanged bool          `json:"unchanged,omitempty"` // the snapshot already existed, or had no pin
	Pin       *Pin          `json:"pin,omitempty"`
	Warnings  []phrase.Text `json:"warnings,omitempty"`
	Hints     hint.List     `json:"hints,omitempty"` // commands that pin or unpin the snapshot on the targets too
	Plan      *Plan         `json:"plan,omitempty"`
	PinnedIn  []string      `json:"pinned_in,omitempty"` // the places that get the pin with their next run, as APPLIANCE:POOL

	History *HistoryChange `json:"history,omitempty"` // of a deletion
	Place   string         `json:"place,omitempty"`   // of a deletion in one of the share's own disks or vaults, as APPLIANCE:POOL
}
