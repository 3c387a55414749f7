package model

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
)

// Merge combines the histories that several pools have of one share. Each history and the result are
// ordered oldest first, and the result has one entry for each Origin: an intact and whole copy if there is one.
//
// The result keeps the order of each pool, and otherwise follows Compare. It also has to place the snapshots that
// Compare cannot order, so a later index proves nothing.
func Merge(histories ...[]Snapshot) []Snapshot { return MergeFor(btrfs.UUID{}, histories...) }

// MergeFor is like Merge for a caller that knows the subvolume in use. Of two branches, it places that one last.
func MergeFor(live btrfs.UUID, histories ...[]Snapshot) []Snapshot {
	m := merger{live: live, best: map[btrfs.UUID]Snapshot{}}
	for _, history := range histories {
		m.add(history)
	}
	merged := make([]Snapshot, 0, len(m.best))
	for len(m.best) > 0 {
		merged = append(merged, m.takeLast())
	}
	slices.Reverse(merged)
	return merged
}

// merger takes snapshots from the ends of several histories.
type merger struct {
	live  btrfs.UUID
	piles []*pile
	best  map[btrfs.UUID]Snapshot // by origin, until it is taken
}

// pile is the rest of one history.
type pile struct {
	states []Position         // oldest first
	index  map[btrfs.UUID]int // by origin
	starts []int              // the indexes at which the subvolume changes
}

func (m *merger) add(history []Snapshot) {
	p := &pile{index: map[btrfs.UUID]int{}}
	for _, s := range history {
		if known, ok := m.best[s.Origin]; !ok || isBetterCopy(s, known) {
			m.best[s.Origin] = s
		}
		if _, isListed := p.index[s.Origin]; isListed { // a repaired copy keeps the position of its original
			continue
		}
		if n := len(p.states); n > 0 && p.states[n-1].Subvolume != s.Share {
			p.starts = append(p.starts, n)
		}
		p.index[s.Origin] = len(p.states)
		p.states = append(p.states, s.Position())
	}
	m.piles = append(m.piles, p)
}

// isBetterCopy reports whether a should stand for a snapshot of which b is another copy.
func isBetterCopy(a, b Snapshot) bool {
	return cmp.Or(
		seq.TrueFirst(b.IsIntact(), a.IsIntact()), seq.TrueFirst(a.IsFiltered(), b.IsFiltered()),
		seq.TrueFirst(a.PrecedesFilter, b.PrecedesFilter), cmp.Compare(a.Provenance.Version, b.Provenance.Version)) > 0
}

// takeLast removes the snapshot that belongs last from all histories and returns it.
func (m *merger) takeLast() Snapshot {
	var heads []Snapshot
	for _, p := range m.piles {
		for i, state := range slices.Backward(p.states) {
			if head, remains := m.best[state.Origin]; remains {
				heads = append(heads, head)
				break
			}
			p.states = p.states[:i]
		}
		p.starts = slices.DeleteFunc(p.starts, func(i int) bool { return i >= len(p.states) })
	}
	last := slices.MaxFunc(heads, m.place)
	delete(m.best, last.Origin)
	return last
}

// place returns a positive number if a belongs after b, and a negative one if it belongs before.
func (m *merger) place(a, b Snapshot) int {
	demote := func(applies func(*pile, Position) bool) int {
		inAny := func(s Position) bool {
			return slices.ContainsFunc(m.piles, func(p *pile) bool { return applies(p, s) })
		}
		return seq.TrueFirst(inAny(a.Position()), inAny(b.Position()))
	}
	proven := cmp.Or(demote((*pile).buries), demote((*pile).outdates), Compare(a.Position(), b.Position()).Sign())
	if proven != 0 || a.Share == b.Share {
		return cmp.Or(proven, a.Taken.Compare(b.Taken), seq.TrueFirst(a.MayOmitFilesOf(b), b.MayOmitFilesOf(a)))
	}
	isLive := func(s Snapshot) bool { return s.Share == m.live && !m.live.IsZero() }
	return cmp.Or(seq.TrueFirst(isLive(b), isLive(a)), demote((*pile).showsIdle), demote((*pile).hasLeft), a.Taken.Compare(b.Taken))
}

// buries reports whether p has committed a snapshot after s.
func (p *pile) buries(s Position) bool {
	i, isListed := p.index[s.Origin]
	return isListed && i < len(p.states)-1
}

// outdates reports whether p lacks s and has a newer state.
func (p *pile) outdates(s Position) bool {
	if _, isListed := p.index[s.Origin]; isListed || len(p.states) == 0 {
		return false
	}
	endsNewer := func(end int) bool { return Compare(p.states[end-1], s).InTime() == Newer }
	return endsNewer(len(p.states)) || slices.ContainsFunc(p.starts, endsNewer)
}

// showsIdle reports whether s is the first state of a restored subvolume in p. A drill leaves such a state.
func (p *pile) showsIdle(s Position) bool {
	return slices.ContainsFunc(p.starts, func(i int) bool {
		return Compare(p.states[i], s).InTime() == Same && s.Forks.startAt(p.states[i-1])
	})
}

// hasLeft reports whether p has moved on from the subvolume of s without a record, as between snapshots without provenance.
func (p *pile) hasLeft(s Position) bool {
	return slices.ContainsFunc(p.starts, func(i int) bool {
		return p.states[i-1].Subvolume == s.Subvolume && Compare(p.states[i], s) == Unordered
	})
}
