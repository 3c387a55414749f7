package model

import (
	"slices"

	"btrmesh/btrfs"
)

// Merge combines the histories that several pools have of one share. Each history and the result are
// ordered oldest first, and the result has one entry for each Origin: an intact copy if there is one.
//
// The order comes from commits. Times decide only between snapshots of different subvolumes that no
// pool has both of, and between snapshots without a Sequence.
func Merge(histories ...[]Snapshot) []Snapshot {
	m := merger{best: map[btrfs.UUID]Snapshot{}, buried: map[btrfs.UUID]int{}, follows: map[[2]btrfs.UUID]bool{}}
	for _, history := range histories {
		m.add(history)
	}
	merged := make([]Snapshot, 0, len(m.best))
	for len(m.best) > 0 {
		merged = append(merged, m.takeNewest())
	}
	slices.Reverse(merged)
	return merged
}

// merger takes snapshots from the ends of several histories.
type merger struct {
	remaining [][]btrfs.UUID          // origins, oldest first
	best      map[btrfs.UUID]Snapshot // by origin, until it is taken
	buried    map[btrfs.UUID]int      // by origin, the histories in which a newer snapshot remains
	follows   map[[2]btrfs.UUID]bool  // the first subvolume is known to follow the second
}

func (m *merger) add(history []Snapshot) {
	var origins, earlierShares []btrfs.UUID
	listed := map[btrfs.UUID]bool{}
	for _, s := range history {
		if known, ok := m.best[s.Origin]; !ok || isBetterCopy(s, known) {
			m.best[s.Origin] = s
		}
		if !listed[s.Origin] { // a repaired copy keeps the position of its original
			listed[s.Origin] = true
			origins = append(origins, s.Origin)
		}
		for _, fork := range s.Provenance.Forks {
			m.follows[[2]btrfs.UUID{s.Share, fork.Share}] = true
		}
		if !slices.Contains(earlierShares, s.Share) {
			for _, earlier := range earlierShares {
				m.follows[[2]btrfs.UUID{s.Share, earlier}] = true
			}
			earlierShares = append(earlierShares, s.Share)
		}
	}
	for _, origin := range origins[:max(len(origins)-1, 0)] {
		m.buried[origin]++
	}
	m.remaining = append(m.remaining, origins)
}

// isBetterCopy reports whether a should stand for a snapshot of which b is another copy.
func isBetterCopy(a, b Snapshot) bool {
	if a.IsIntact() != b.IsIntact() {
		return a.IsIntact()
	}
	return a.Provenance.Version > b.Provenance.Version
}

// takeNewest removes the newest snapshot from all histories and returns it.
func (m *merger) takeNewest() Snapshot {
	var newest Snapshot
	found := false
	for _, origins := range m.remaining {
		if len(origins) == 0 {
			continue
		}
		if head := m.best[origins[len(origins)-1]]; !found || m.isNewer(head, newest) {
			newest = head
			found = true
		}
	}
	delete(m.best, newest.Origin)
	for i, origins := range m.remaining {
		for len(origins) > 0 && m.isTaken(origins[len(origins)-1]) {
			origins = origins[:len(origins)-1]
			if len(origins) > 0 {
				m.buried[origins[len(origins)-1]]--
			}
		}
		m.remaining[i] = origins
	}
	return newest
}

func (m *merger) isTaken(origin btrfs.UUID) bool {
	_, remains := m.best[origin]
	return !remains
}

func (m *merger) isNewer(a, b Snapshot) bool {
	aBuried, bBuried := m.buried[a.Origin] > 0, m.buried[b.Origin] > 0
	aFollows, bFollows := m.follows[[2]btrfs.UUID{a.Share, b.Share}], m.follows[[2]btrfs.UUID{b.Share, a.Share}]
	aSequence, bSequence := a.Provenance.Sequence, b.Provenance.Sequence
	switch {
	case aBuried != bBuried:
		return bBuried
	case a.Share != b.Share && aFollows != bFollows:
		return aFollows
	case a.Share == b.Share && aSequence != 0 && bSequence != 0 && aSequence != bSequence:
		return aSequence > bSequence
	default:
		return a.Taken.After(b.Taken)
	}
}
