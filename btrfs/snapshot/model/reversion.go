package model

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
)

// Rollback describes the last time that a subvolume was made equal to a snapshot, in place. Its later
// snapshots carry it. The zero value means never.
type Rollback struct {
	// To is the origin of that snapshot. Share and Sequence give its position in the history.
	To       btrfs.UUID `json:"to"`
	Share    btrfs.UUID `json:"share"`
	Sequence uint64     `json:"sequence,omitempty"`
	// Left is the sequence of the state that the subvolume had before.
	Left uint64 `json:"left"`
	// BeforeAlarm means that To was chosen as the last state before a mass change.
	BeforeAlarm bool `json:"before_alarm,omitempty"`
}

// Declines reports whether the rollback of the subvolume share gave up the work in s.
func (r Rollback) Declines(share btrfs.UUID, s Snapshot) bool {
	sequence := s.Provenance.Sequence
	followsTarget := s.Share != r.Share || sequence > r.Sequence
	precedesRollback := s.Share == r.Share || s.Share == share
	if s.Share == share {
		precedesRollback = sequence <= r.Left
	}
	return !r.To.IsZero() && s.Origin != r.To && followsTarget && precedesRollback
}

// Reverses reports whether the rollback of the subvolume share returned to s or an earlier state, and so
// reversed whatever followed s.
func (r Rollback) Reverses(share btrfs.UUID, s Snapshot) bool {
	equalsTarget := s.Share == r.Share && r.Sequence != 0 && s.Provenance.Sequence == r.Sequence
	return !r.To.IsZero() && (s.Origin == r.To || equalsTarget || r.Declines(share, s))
}

// ReversesChange reports whether the mass change between the snapshots pinned and next was reversed, by r or by an
// earlier rollback that led to its target. next is zero if it is unknown.
func (r Rollback) ReversesChange(share btrfs.UUID, pinned, next Snapshot, history []Snapshot) bool {
	for ; !r.To.IsZero(); r = r.previous(share, history) {
		isItsCause := next.Provenance.Rollback == r && pinned.Origin != r.To && !r.BeforeAlarm
		if isItsCause { // as when an undo or a failback brings encrypted files back
			return false
		}
		returnsBetween := r.BeforeAlarm && !next.Origin.IsZero() && r.Declines(share, next)
		if returnsBetween || r.Reverses(share, pinned) {
			return true
		}
	}
	return false
}

// previous returns the last rollback of share before the target of r, or zero if history shows none.
func (r Rollback) previous(share btrfs.UUID, history []Snapshot) (last Rollback) {
	if r.Share != share {
		return Rollback{}
	}
	for _, s := range history {
		other := s.Provenance.Rollback
		if s.Share == share && last.Left < other.Left && other.Left < min(r.Sequence, r.Left) {
			last = other
		}
	}
	return last
}

// Declines reports whether the owner of the history that leads to s rolled back past an earlier snapshot.
func (s Snapshot) Declines(earlier Snapshot) bool {
	return s.Provenance.Forks.Declines(earlier) || s.Provenance.Rollback.Declines(s.Share, earlier)
}

// ReversionKind is the command that a Reversion carries out.
type ReversionKind string

// The kinds of Reversion. The values are stored.
const (
	RolledBack ReversionKind = "rollback"
	Undone     ReversionKind = "undo"
	FailedOver ReversionKind = "failover"
	FailedBack ReversionKind = "failback"
)

// IsTakeover reports whether the new state comes from the live share of another appliance.
func (k ReversionKind) IsTakeover() bool { return k == FailedOver || k == FailedBack }

// Reversion is the durable operation that makes a share and its nested subvolumes equal to snapshots, in
// place. It is stored as JSON, so its fields may only be added to.
type Reversion struct {
	Kind     ReversionKind `json:"kind"`
	Number   uint64        `json:"number"`   // orders the reversions of a pool
	Snapshot string        `json:"snapshot"` // name of the snapshot that the share returns to
	Taken    time.Time     `json:"taken"`
	Saved    string        `json:"saved"`            // name of the snapshot of the previous state
	Source   string        `json:"source,omitempty"` // of a takeover: the ID of the other appliance
	Finished bool          `json:"finished,omitempty"`

	// Folder, unless it is empty, is the only directory of the share that changes, with the subvolumes in it. The later
	// snapshots of the share itself then do not carry its Rollback.
	Folder string `json:"folder,omitempty"`

	// FirstSaved is the Saved of the first rollback in a series, which an undo does not reach. It is empty
	// unless this reversion continues such a series.
	FirstSaved string `json:"first_saved,omitempty"`

	Parts []RevertedPart `json:"parts"` // the share itself, then the others from the outside in
}

// RevertedPart is one subvolume of a Reversion.
type RevertedPart struct {
	Path  string     `json:"path"`           // relative to the share; "." for the share itself
	Share btrfs.UUID `json:"share,omitzero"` // the live subvolume; zero if it has to be created

	// To and Saved are the local UUIDs of the new and the previous state. To is zero if the subvolume stays
	// as it is.
	To    btrfs.UUID `json:"to,omitzero"`
	Saved btrfs.UUID `json:"saved,omitzero"`
	// From, unless it is empty, means that To is of an enclosing subvolume, which had this one as the folder From.
	From string `json:"from,omitempty"`
	// Ignored is the filter with which To was copied.
	Ignored ignore.Filter `json:"ignored,omitzero"`
	// Gaps has the files that To lacks because they were unreadable.
	Gaps btrfs.Gaps `json:"gaps,omitzero"`
	// KeepsReadable means that the readable files which To lacks stay, as in the rollback of an attack.
	KeepsReadable bool `json:"keeps_readable,omitempty"`

	// Altered counts the files of To that programs had changed or deleted again when a rollback finished.
	Altered int64 `json:"altered,omitempty"`

	// The later snapshots of the subvolume carry these.
	Rollback Rollback   `json:"rollback,omitzero"`
	Forks    Forks      `json:"forks,omitempty"`
	Lineage  btrfs.UUID `json:"lineage,omitzero"`
	ID       btrfs.UUID `json:"id,omitzero"`

	Replica string    `json:"replica,omitempty"` // of a takeover: the key of the local replica that is promoted
	Ends    Promotion `json:"ends,omitzero"`     // of a takeover: on the other appliance
}

// Promotion identifies one promotion of a replica.
type Promotion struct {
	Share    btrfs.UUID `json:"share"`    // the live subvolume
	Snapshot btrfs.UUID `json:"snapshot"` // the origin of the snapshot that it started from
}

// FirstSavedAfter returns the FirstSaved of r, if last is the previous reversion of its share or zero.
func (r Reversion) FirstSavedAfter(last Reversion) string {
	first := last.FirstSaved
	if first == "" && r.Kind == RolledBack && last.Kind == RolledBack {
		first = last.Saved
	}
	if r.Kind.IsTakeover() || first == r.Snapshot || first == r.Saved {
		return ""
	}
	return first
}

// Root returns the live subvolume of the share itself.
func (r Reversion) Root() btrfs.UUID { return r.Parts[0].Share }

// Part returns the entry of a live subvolume.
func (r Reversion) Part(share btrfs.UUID) (RevertedPart, bool) {
	for _, part := range r.Parts {
		if part.Share == share && !share.IsZero() {
			return part, true
		}
	}
	return RevertedPart{}, false
}

// FolderOf returns the directory to which the change of a part is limited, or "" for all of it.
func (r Reversion) FolderOf(part RevertedPart) string {
	if part.Path != "." {
		return ""
	}
	return r.Folder
}
