package inventory

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
)

// Position is a state in the history of a subvolume. Zero fields are unknown.
type Position struct {
	Share    btrfs.UUID
	Snapshot btrfs.UUID
	Sequence uint64    // as in model.Provenance
	At       time.Time // when the subvolume had that state
}

// PositionOf returns the position of a snapshot.
func PositionOf(s model.Snapshot) Position {
	return Position{Share: s.Share, Snapshot: s.Origin, Sequence: s.Provenance.Sequence, At: s.Taken}
}

// Position returns the position of the newest snapshot of c.
func (c Copy) Position() Position {
	return Position{Share: c.Share, Snapshot: c.Snapshot, Sequence: c.Sequence, At: c.TakenAt}
}

// IsBehind reports whether c holds a state from before p. Times decide only where commits cannot: between
// different subvolumes, for a copy on an earlier release, which reports no sequence, and between equal
// sequences, which prove equal content only for snapshots with a recorded provenance.
func (inv *Inventory) IsBehind(c Copy, p Position) bool {
	isComparable := c.Share == p.Share && c.Sequence != 0 && p.Sequence != 0
	switch {
	case !c.Snapshot.IsZero() && c.Snapshot == p.Snapshot:
		return false
	case isComparable && c.Sequence != p.Sequence:
		return c.Sequence < p.Sequence
	default:
		return inv.AsOf(c).Before(p.At)
	}
}
