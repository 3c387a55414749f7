package model

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/internal/seq"
)

// Position is a state in the history of a share. Zero fields are unknown. Reports carry it as JSON.
type Position struct {
	Origin    btrfs.UUID `json:"origin,omitzero"` // of a snapshot with that state
	Subvolume btrfs.UUID `json:"subvolume,omitzero"`
	Sequence  uint64     `json:"sequence,omitempty"` // as in Provenance
	Exact     bool       `json:"exact,omitempty"`    // Sequence counts every write
	Forks     Forks      `json:"forks,omitempty"`
	Epochs    Epochs     `json:"epochs,omitempty"`
	Filter    ignore.ID  `json:"filter,omitempty"` // of the copy that has the state
	// Transaction is the one in which the source took the snapshot. Only the source knows it.
	Transaction uint64 `json:"transaction,omitempty"`
}

// Position returns the position of s.
func (s Snapshot) Position() Position {
	p := s.Provenance
	return Position{
		Origin: s.Origin, Subvolume: s.Share, Sequence: p.Sequence, Exact: p.Version > 0 && !p.Inexact, Forks: p.Forks, Epochs: p.Epochs,
		Filter: p.Ignored.ID(),
	}
}

// Order is the relation of one state to another.
type Order uint8

// The orders.
const (
	Unordered Order = iota // the relation is unknown
	Same
	Older
	Newer    // it has the work of the other state, or the owner chose to leave that work
	Diverged // both continue an earlier state, and each may have work that the other lacks

	SameInPart  // like Same, but it may lack ignored files that the other has
	NewerInPart // like Newer, with the same exception
)

// InTime returns o without regard to ignored files. It permits no deletion.
func (o Order) InTime() Order {
	switch o {
	case SameInPart:
		return Same
	case NewerInPart:
		return Newer
	default:
		return o
	}
}

// between returns o, which is the order in time of a and b, with regard to their filters.
func (o Order) between(a, b ignore.ID) Order {
	switch {
	case !o.Covers() || !a.MayOmitFilesOf(b):
		return o
	case o == Same:
		return SameInPart
	default:
		return NewerInPart
	}
}

// Covers reports whether the first state can take the place of the second. Nothing else permits a deletion.
func (o Order) Covers() bool { return o == Same || o == Newer }

// Sign returns 1 for a later state, -1 for Older, and otherwise 0.
func (o Order) Sign() int { return seq.TrueFirst(o == Older, o.InTime() == Newer) }

// Compare returns the relation of a to b. No clock takes part.
func Compare(a, b Position) Order { return compareStates(a, b).between(a.Filter, b.Filter) }

func compareStates(a, b Position) Order {
	switch {
	case a.Origin == b.Origin && !a.Origin.IsZero():
		return Same
	case a.Subvolume.IsZero() || b.Subvolume.IsZero():
		return Unordered
	case a.Subvolume == b.Subvolume:
		return compareCommits(a, b)
	default:
		return compareBranches(a, b)
	}
}

func compareCommits(a, b Position) Order {
	isNumbered := a.Sequence != 0 && b.Sequence != 0
	switch {
	case isNumbered && haveDiverged(a, b):
		return Diverged
	case isNumbered && a.Exact && b.Exact:
		return orderOf(a.Sequence, b.Sequence)
	case a.Transaction != 0 && b.Transaction != 0:
		return orderOf(a.Transaction, b.Transaction)
	case isNumbered && a.Sequence != b.Sequence:
		return orderOf(a.Sequence, b.Sequence)
	default:
		return Unordered
	}
}

func orderOf(a, b uint64) Order { return [...]Order{Older, Same, Newer}[cmp.Compare(a, b)+1] }

func compareBranches(a, b Position) Order {
	ab, ba := a.Forks.compare(b), b.Forks.compare(a).InTime()
	switch {
	case ab.InTime() == Newer && ba == Newer: // the owner has swapped the subvolumes back and forth
		return Unordered
	case ab.InTime() == Newer:
		return ab
	case ba == Newer:
		return Older
	case ab == Diverged || ba == Diverged:
		return Diverged
	}
	areSiblings := slices.ContainsFunc(a.Forks, func(f Fork) bool { return b.Forks.index(f.Share) >= 0 })
	if areSiblings && a.Forks.index(b.Subvolume) < 0 && b.Forks.index(a.Subvolume) < 0 {
		return Diverged
	}
	return Unordered
}

// Commits lists the states that each of several places has committed, oldest first.
type Commits [][]Position

// Positions returns the positions of a history.
func Positions(history []Snapshot) []Position {
	positions := make([]Position, len(history))
	for i, s := range history {
		positions[i] = s.Position()
	}
	return positions
}

// Compare is like the function Compare. If the records of a and b do not suffice, as for the snapshots of an older
// release, it uses the order in which a place committed them.
func (c Commits) Compare(a, b Position) Order {
	if order := Compare(a, b); order != Unordered {
		return order
	}
	follows, precedes := c.leads(b, a), c.leads(a, b)
	switch {
	case follows && !precedes:
		return Newer.between(a.Filter, b.Filter)
	case precedes && !follows:
		return Older
	case follows && a.Subvolume == b.Subvolume:
		return Same.between(a.Filter, b.Filter)
	default:
		return Unordered
	}
}

// leads reports whether a place committed a state that covers from, no later than one that to covers.
func (c Commits) leads(from, to Position) bool {
	return slices.ContainsFunc(c, func(place []Position) bool {
		i := slices.IndexFunc(place, func(p Position) bool { return Compare(p, from).InTime().Covers() })
		return i >= 0 && slices.ContainsFunc(place[i:], func(p Position) bool { return Compare(to, p).InTime().Covers() })
	})
}
