package model

import (
	"slices"
	"time"

	"btrmesh/btrfs"
)

// Snapshot is one snapshot in one pool.
type Snapshot struct {
	Origin  btrfs.UUID // identifies the snapshot in every pool
	Local   btrfs.UUID // of its subvolume in this pool
	Share   btrfs.UUID // the subvolume that it was taken of
	Lineage btrfs.UUID // the first subvolume of its history; equal across rollbacks and failbacks
	Name    string
	Taken   time.Time // a label; it does not order snapshots

	Provenance Provenance
	Condition  Condition
	Problem    string // how it was modified, or why its record is unreadable
	Damage     Damage
	Pins       []Pin // that are in force
	Abandoned  bool  // it ends an abandoned branch, and the owner has not decided about it

	// PrecedesFilter means that this copy is unfiltered, but that its vault has since begun to leave files out.
	PrecedesFilter bool
}

// Condition says whether a snapshot can be trusted.
type Condition uint8

// The conditions. Only an Intact snapshot counts as a copy.
const (
	Unknown  Condition = iota // its record cannot be read
	Intact                    // no fault is known
	Suspect                   // it may share the damage of another snapshot
	Damaged                   // verification found damage in it
	Modified                  // it was made writable or changed
)

// IsIntact reports whether s counts as a copy.
func (s Snapshot) IsIntact() bool { return s.Condition == Intact }

// IsUnmodified reports whether s is as it was committed, apart from damage on the disk. Such a
// snapshot can be the parent of a run, and its readable files can be restored.
func (s Snapshot) IsUnmodified() bool { return s.Condition != Unknown && s.Condition != Modified }

// MayOmitFilesOf reports whether a file that other has and s lacks may have been edited or left out of s, rather than deleted.
func (s Snapshot) MayOmitFilesOf(other Snapshot) bool {
	return (s.Provenance.Edited && !other.Provenance.Edited) || s.IgnoresFilesOf(other)
}

// IgnoresFilesOf reports whether s has a filter that other lacks.
func (s Snapshot) IgnoresFilesOf(other Snapshot) bool {
	return s.IsFiltered() && s.Provenance.Ignored != other.Provenance.Ignored
}

// MarkPrecedesFilter sets PrecedesFilter in the n snapshots of one place, which are ordered oldest first.
func MarkPrecedesFilter(n int, at func(i int) *Snapshot) {
	isFollowedByFilter := false
	for i := n - 1; i >= 0; i-- {
		s := at(i)
		s.PrecedesFilter = isFollowedByFilter && !s.IsFiltered()
		isFollowedByFilter = isFollowedByFilter || s.IsFiltered()
	}
}

// IsFiltered reports whether s was copied with patterns that leave files out.
func (s Snapshot) IsFiltered() bool { return !s.Provenance.Ignored.IsZero() }

// Pin returns the pin of the given kind.
func (s Snapshot) Pin(kind PinKind) (Pin, bool) {
	i := slices.IndexFunc(s.Pins, func(p Pin) bool { return p.Kind == kind })
	if i < 0 {
		return Pin{}, false
	}
	return s.Pins[i], true
}

// Damage is the mark that verification leaves on a snapshot. The zero value means that none is known.
// It is stored as JSON, so its fields may only be added to.
type Damage struct {
	Confirmed bool     `json:"confirmed,omitempty"` // the damage was seen in this snapshot
	Suspected bool     `json:"suspected,omitempty"` // it may share the damage of another
	Files     []string `json:"files,omitempty"`     // escaped as by shell.EscapePath
	More      bool     `json:"more,omitempty"`      // Files is incomplete

	// Unaccepted means that no repair can replace the damaged data, and that the owner has not accepted this loss yet.
	Unaccepted bool `json:"unaccepted,omitempty"`

	// OnSource means that the source could not read files of the share. That is no fault of this copy.
	OnSource bool `json:"on_source,omitempty"`
}

// Condition returns the condition of an unmodified snapshot with this mark.
func (d Damage) Condition() Condition {
	switch {
	case d.Confirmed:
		return Damaged
	case d.Suspected:
		return Suspect
	default:
		return Intact
	}
}
