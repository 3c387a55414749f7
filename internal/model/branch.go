package model

import (
	"cmp"
	"math"
	"slices"

	"btrmesh/btrfs"
)

// Fork records that a history moved on from a subvolume. The snapshots of Share up to Sequence are
// superseded: the history contains their work, or the owner chose to leave it. Later ones are not.
type Fork struct {
	Share    btrfs.UUID `json:"share"`
	Sequence uint64     `json:"sequence"`
	// DeclinedFrom is the first sequence whose work the owner chose to leave, or 0 if none is known.
	DeclinedFrom uint64 `json:"declined_from,omitempty"`
	// Origin identifies the restored snapshot if that has no sequence.
	Origin btrfs.UUID `json:"origin,omitzero"`
}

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
	case fork.Sequence == math.MaxUint64, fork.Origin == p.Origin && !p.Origin.IsZero():
		return Newer
	case fork.Sequence == 0 || p.Sequence == 0:
		return Unordered
	case p.Sequence <= fork.Sequence:
		return Newer
	default:
		return Diverged
	}
}

// startAt reports whether the history left the subvolume of p at that very state.
func (f Forks) startAt(p Position) bool {
	i := f.index(p.Subvolume)
	return i >= 0 && f[i].Sequence == p.Sequence
}

// Declines reports whether the owner of a history with these forks rolled back past s.
func (f Forks) Declines(s Snapshot) bool {
	return slices.ContainsFunc(f, func(fork Fork) bool {
		isInRange := fork.DeclinedFrom <= s.Provenance.Sequence && s.Provenance.Sequence <= fork.Sequence
		return fork.Share == s.Share && fork.DeclinedFrom != 0 && isInRange
	})
}

// ForksOfRestore returns the forks of a share that is restored from a snapshot. If the owner chose that
// snapshot by name or time, declined lists the snapshots that the owner could have chosen instead,
// oldest first. Otherwise it is nil, and any newer snapshot that turns up is kept and reported.
func ForksOfRestore(from Snapshot, declined []Snapshot) Forks {
	start := Fork{Share: from.Share, Sequence: from.Provenance.Sequence}
	if start.Sequence == 0 {
		start.Origin = from.Origin
	}
	forks := from.Provenance.Forks.with(start)
	undecided := map[btrfs.UUID]bool{} // they have an alarm of their own
	for _, i := range AbandonedTips(declined) {
		undecided[declined[i].Share] = true
	}
	for _, s := range declined {
		if !undecided[s.Share] && !forks.compare(s.Position()).Covers() {
			forks = forks.with(Fork{Share: s.Share, Sequence: s.Provenance.Sequence, DeclinedFrom: s.Provenance.Sequence})
		}
	}
	return forks
}

// Restoration describes a share that btrmesh made from a snapshot. It is stored as JSON.
type Restoration struct {
	ID       btrfs.UUID `json:"id,omitzero"`      // see ShareID
	Of       btrfs.UUID `json:"of"`               // the subvolume that the snapshot was taken of
	Lineage  btrfs.UUID `json:"lineage,omitzero"` // of that snapshot
	Forks    Forks      `json:"forks,omitempty"`
	Promoted bool       `json:"promoted,omitempty"` // the share was made to be the live one
	InPlace  bool       `json:"in_place,omitempty"` // a rollback made it as a part of a live share
}

// AbandonedTips returns the indexes of the snapshots that end an abandoned branch: they have work that
// the history after them lacks. history is one lineage, oldest first. A subvolume that follows without
// forks was rolled back by hand or comes from an older release, and abandons nothing.
func AbandonedTips(history []Snapshot) []int {
	var tips []int
	hasTip := map[btrfs.UUID]bool{}
	hasIntactTip := map[btrfs.UUID]bool{}
	var later []Forks // of the subvolumes after the current one, the nearest last
	for i, s := range slices.Backward(history) {
		if next := i + 1; next < len(history) && history[next].Share != s.Share {
			later = append(later, history[next].Provenance.Forks)
		}
		// A damaged tip does not replace the intact snapshot before it.
		isTip := s.IsUnmodified() && (!hasTip[s.Share] || (s.IsIntact() && !hasIntactTip[s.Share]))
		if !isTip {
			continue
		}
		hasTip[s.Share] = true
		hasIntactTip[s.Share] = s.IsIntact()
		followedByRestore := len(later) > 0 && len(later[len(later)-1]) > 0
		superseded := slices.ContainsFunc(later, func(forks Forks) bool { return forks.compare(s.Position()).Covers() })
		if followedByRestore && !superseded {
			tips = append(tips, i)
		}
	}
	slices.Reverse(tips)
	return tips
}

// SideTips returns the indexes of the snapshots that end a branch which the history has left without a restore, as when an
// appliance takes its vault back from another. Each may have work that the last snapshot lacks. history is as for AbandonedTips.
func SideTips(history []Snapshot) []int {
	var tips []int
	abandoned := AbandonedTips(history)
	hasTip := map[btrfs.UUID]bool{}
	for i, s := range slices.Backward(history) {
		if hasTip[s.Share] || !s.IsUnmodified() {
			continue
		}
		hasTip[s.Share] = true
		isCovered := slices.ContainsFunc(history[i+1:], func(later Snapshot) bool { return Compare(later.Position(), s.Position()).Covers() })
		order := Compare(history[len(history)-1].Position(), s.Position())
		if (order == Diverged || order == Older) && !isCovered && !slices.Contains(abandoned, i) {
			tips = append(tips, i)
		}
	}
	return tips
}
