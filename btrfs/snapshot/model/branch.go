package model

import (
	"cmp"
	"math"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
)

// Fork records that a history moved on from a subvolume. The snapshots of Share up to Sequence are
// superseded: the history contains their work, or the owner chose to leave it. Later ones are not.
type Fork struct {
	Share    btrfs.UUID `json:"share"`
	Sequence uint64     `json:"sequence"`
	// DeclinedFrom is the first sequence whose work the owner chose to leave, or 0 if none is known.
	DeclinedFrom uint64 `json:"declined_from,omitempty"`
	// Origin identifies the restored snapshot if no sequence does.
	Origin btrfs.UUID `json:"origin,omitzero"`

	// A history that continues from a filtered copy has the work up to FilteredSequence, but not the files that Filter
	// ignores. Its Sequence is zero, so that the whole copies are kept.
	FilteredSequence uint64    `json:"filtered_sequence,omitempty"`
	Filter           ignore.ID `json:"filter,omitempty"`
}

// end returns the last sequence that the history has left behind.
func (f Fork) end() uint64 { return max(f.Sequence, f.FilteredSequence) }

// IsByHand reports whether the owner has replaced the subvolume, by one that may have none of its files.
func (f Fork) IsByHand() bool { return f.Sequence == math.MaxUint64 }

// Forks lists the forks that led to a subvolume, oldest first, with one entry per subvolume.
type Forks []Fork

// maxForks limits the length of Forks. Dropping an entry can only keep more snapshots.
const maxForks = 32

// with returns a copy of f that also supersedes the given fork.
func (f Forks) with(added Fork) Forks {
	var result Forks
	for _, fork := range f {
		if fork.Share == added.Share {
			added.Sequence = max(added.Sequence, fork.Sequence)
			added.DeclinedFrom = cmp.Or(fork.DeclinedFrom, added.DeclinedFrom)
			added.Origin = cmp.Or(added.Origin, fork.Origin)
			if fork.FilteredSequence > added.FilteredSequence {
				added.FilteredSequence = fork.FilteredSequence
				added.Filter = fork.Filter
			}
		} else {
			result = append(result, fork)
		}
	}
	result = append(result, added)
	return result[max(len(result)-maxForks, 0):]
}

// Leaving returns a copy of f that supersedes all snapshots of a subvolume, as a rollback by hand does.
func (f Forks) Leaving(share btrfs.UUID) Forks {
	return f.with(Fork{Share: share, Sequence: math.MaxUint64})
}

// Joining returns a copy of f for a history that continues with the state of s.
func (f Forks) Joining(s Snapshot) Forks {
	for _, fork := range ForksOfRestore(s, nil) {
		f = f.with(fork)
	}
	return f
}

func (f Forks) index(share btrfs.UUID) int {
	return slices.IndexFunc(f, func(fork Fork) bool { return fork.Share == share })
}

// compare returns the relation of a history with these forks to a state of another subvolume. It is one half of Compare.
func (f Forks) compare(p Position) Order {
	i := f.index(p.Subvolume)
	if i < 0 {
		return Unordered
	}
	switch fork := f[i]; {
	case fork.IsByHand(), fork.Origin == p.Origin && !p.Origin.IsZero():
		return Newer
	case fork.end() == 0 || p.Sequence == 0:
		return Unordered
	case p.Sequence <= fork.Sequence:
		return Newer
	case p.Sequence <= fork.FilteredSequence:
		return Newer.between(fork.Filter, p.Filter)
	default:
		return Diverged
	}
}

// LostIgnoredFilesOf reports whether the history continues from a filtered copy of a subvolume.
func (f Forks) LostIgnoredFilesOf(subvolume btrfs.UUID) bool {
	i := f.index(subvolume)
	return i >= 0 && f[i].Filter != ""
}

// startAt reports whether the history left the subvolume of p at that very state.
func (f Forks) startAt(p Position) bool {
	i := f.index(p.Subvolume)
	return i >= 0 && f[i].end() == p.Sequence
}

// Declines reports whether the owner of a history with these forks rolled back past s.
func (f Forks) Declines(s Snapshot) bool {
	return slices.ContainsFunc(f, func(fork Fork) bool {
		isInRange := fork.DeclinedFrom <= s.Provenance.Sequence && s.Provenance.Sequence <= fork.end()
		return fork.Share == s.Share && fork.DeclinedFrom != 0 && isInRange
	})
}

// ForksOfRestore returns the forks of a share that is restored from a snapshot. If the owner chose that
// snapshot by name or time, declined lists the snapshots that the owner could have chosen instead,
// oldest first. Otherwise it is nil, and any newer snapshot that turns up is kept and reported.
func ForksOfRestore(from Snapshot, declined []Snapshot) Forks {
	start := Fork{Share: from.Share, Sequence: from.Provenance.Sequence}
	switch {
	case start.Sequence == 0:
		start.Origin = from.Origin
	case from.Provenance.Edited: // its original has the same sequence and more files
		start.Origin = from.Origin
		start.Sequence--
	}
	forks := from.Provenance.Forks.with(start)
	undecided := map[btrfs.UUID]bool{} // they have an alarm of their own
	for _, i := range replacedTips(declined) {
		undecided[declined[i].Share] = true
	}
	for _, s := range declined {
		if !undecided[s.Share] && !forks.compare(s.Position()).InTime().Covers() {
			forks = forks.with(Fork{Share: s.Share, Sequence: s.Provenance.Sequence, DeclinedFrom: s.Provenance.Sequence})
		}
	}
	return forks.through(from.Provenance.Ignored.ID())
}

// through returns the forks of a history that has lost the files which a filter ignores.
func (f Forks) through(filter ignore.ID) Forks {
	if filter == "" {
		return f
	}
	filtered := make(Forks, len(f))
	for i, fork := range f {
		filtered[i] = Fork{Share: fork.Share, DeclinedFrom: fork.DeclinedFrom, FilteredSequence: fork.end(), Filter: filter}
	}
	return filtered
}

// Restoration describes a share that btrmesh made from a snapshot. It is stored as JSON.
type Restoration struct {
	ID       btrfs.UUID `json:"id,omitzero"`      // see ShareID
	Of       btrfs.UUID `json:"of"`               // the subvolume that the snapshot was taken of
	Lineage  btrfs.UUID `json:"lineage,omitzero"` // of that snapshot
	Forks    Forks      `json:"forks,omitempty"`
	Promoted bool       `json:"promoted,omitempty"` // the share was made to be the live one
	InPlace  bool       `json:"in_place,omitempty"` // a rollback made it as a part of a live share

	// ClonedFrom is the local UUID of the snapshot, if the share got its files as reflinks and so has no parent in btrfs.
	ClonedFrom btrfs.UUID `json:"cloned_from,omitzero"`

	// A recovery sets these, for the shares that it restores later. AsOf is when the restored state was last known to be current.
	RecoveredAt time.Time `json:"recovered_at,omitzero"`
	AsOf        time.Time `json:"as_of,omitzero"`
}
