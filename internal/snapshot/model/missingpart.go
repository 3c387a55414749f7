package model

import (
	"path"
	"slices"

	"btrmesh/btrfs"
)

// Files move from a share into its parts at any depth, as when a folder becomes a subvolume. A snapshot therefore replaces
// the earlier ones only if the place has each part in the state of the same time. For a part that is behind, the last
// snapshot for which it was not stays. The rule needs only the lists of parts, so it also covers a conversion by hand. It
// ends with the last retained snapshot that lists the part, which may be a scratch subvolume.

// HasPart reports whether a copy of a part is available.
type HasPart func(Part) bool

// IsWanted reports whether a restore would use a copy of p.
func (p Part) IsWanted() bool { return !p.Excluded || p.Paused }

// IsReachedBy reports whether s has the state that p was in. If p was paused, that may be a later snapshot.
func (p Part) IsReachedBy(s Snapshot) bool {
	return (!p.Snapshot.IsZero() && s.Origin == p.Snapshot) || s.Point().Reaches(p.point())
}

func (p Part) point() Point { return Point{Share: p.Share, Sequence: p.Sequence} }

// LastBeforeMissing returns the index of the last intact snapshot from before a part went missing, or -1. history is
// ordered oldest first, and ends with the snapshot that lacks the part.
func LastBeforeMissing(history []Snapshot, missing Part, has HasPart) int {
	return lastIntact(history, func(i int) bool {
		return !slices.ContainsFunc(history[i].Provenance.Parts, func(p Part) bool { return p.standsFor(missing) && !has(p) })
	})
}

// standsFor reports whether p is the same subvolume as other, or another one in its place.
func (p Part) standsFor(other Part) bool {
	return p.Share == other.Share || (p.Path != "" && p.Path == other.Path)
}

// lastIntact returns the index of the last intact snapshot that fits and is of the same share as the newest, or -1.
func lastIntact(history []Snapshot, fits func(index int) bool) int {
	for i, s := range slices.Backward(history) {
		if s.IsIntact() && s.IsOfSameShare(history[len(history)-1]) && fits(i) {
			return i
		}
	}
	return -1
}

// nestedPart is a part at any depth of a snapshot. Its Path is relative to that snapshot, or empty if it has left.
type nestedPart struct {
	Part
	outer     *nestedPart // nil for a direct part
	isMissing bool        // the place lacks its state
}

// isWithin reports whether p or a part around it fits.
func (p *nestedPart) isWithin(fits func(Part) bool) bool {
	return p != nil && (fits(p.Part) || p.outer.isWithin(fits))
}

// partsOf returns the parts of s, and those of their copies in the place.
func (h *Holdings) partsOf(s Snapshot) []*nestedPart {
	var all []*nestedPart
	for _, part := range s.Provenance.Parts {
		all = append(all, &nestedPart{Part: part})
	}
	isRead := map[btrfs.UUID]bool{} // the records of a faulty peer could form a cycle
	for i := 0; i < len(all); i++ {
		p := all[i]
		record, hasCopy := h.records[p.Snapshot]
		isUnchanged := Point{Share: p.Share, Sequence: h.reached[p.Share]}.Reaches(p.point())
		p.isMissing = !hasCopy && !isUnchanged
		if !p.IsWanted() || isRead[p.Snapshot] {
			continue
		}
		isRead[p.Snapshot] = true
		for _, inner := range record.Parts {
			inner.Path = path.Join(p.Path, inner.Path)
			all = append(all, &nestedPart{Part: inner, outer: p})
		}
		for _, c := range record.departed() {
			if !h.HasWhole(c.Share) && !h.HasWhole(p.Share) { // otherwise a copy of one of them has the folder
				all = append(all, &nestedPart{Part: Part{Share: c.Share}, outer: p})
			}
		}
	}
	return all
}

// Awaited returns the origins of the snapshots that s requires at any depth, as far as the place can tell, and that it lacks.
func (h *Holdings) Awaited(s Snapshot) (origins []btrfs.UUID) {
	for _, part := range h.partsOf(s) {
		if part.isMissing && !part.Excluded && !part.Snapshot.IsZero() {
			origins = append(origins, part.Snapshot)
		}
	}
	return origins
}

// keptForMissingParts returns the indexes of the snapshots that may have the last copy of the files of a part which a
// retained snapshot lacks. It includes a snapshot that was restored without that part, because no later one shows the
// loss.
func (h *Holdings) keptForMissingParts(history []Snapshot, isRetained func(index int) bool) (kept []int) {
	isSettled := map[btrfs.UUID]bool{} // by a later snapshot
	isExcluded := map[btrfs.UUID]bool{}
	isLeftOut := func(p Part) bool { return !p.IsWanted() || isExcluded[p.Share] }
	search := partSearch{history: history, place: h, missing: map[int][]*nestedPart{}}
	for i, s := range slices.Backward(history) {
		hasNext := i < len(history)-1
		wasRestored := hasNext && history[i+1].takesOverFrom(s)
		if !wasRestored && !isRetained(i) {
			continue
		}
		for _, part := range h.partsOf(s) {
			isDecided := isSettled[part.Share]
			if !isDecided && !part.Share.IsZero() {
				isSettled[part.Share] = true
				isExcluded[part.Share] = !part.IsWanted()
			}
			isOpen := wasRestored || (!isDecided && !part.outer.isWithin(isLeftOut))
			if !isOpen || !part.IsWanted() || !part.isMissing {
				continue
			}
			earlier := search.keptFor(part, i)
			kept = append(kept, earlier...)
			if wasRestored && len(earlier) > 0 {
				kept = append(kept, i)
			}
		}
	}
	return kept
}

// partSearch looks for the snapshots of a history from before its parts went missing.
type partSearch struct {
	history []Snapshot
	place   *Holdings
	missing map[int][]*nestedPart // the results of missingIn
}

func (search partSearch) missingIn(index int) []*nestedPart {
	missing, isKnown := search.missing[index]
	if !isKnown {
		missing = slices.DeleteFunc(search.place.partsOf(search.history[index]), func(p *nestedPart) bool { return !p.isMissing })
		search.missing[index] = missing
	}
	return missing
}

// keptFor returns the index of the last snapshot up to end that lacks neither a part nor one around it. The copy of the
// part there may itself lack inner parts, whose indexes follow.
func (search partSearch) keptFor(part *nestedPart, end int) []int {
	hidesPart := func(missing *nestedPart) bool { return part.isWithin(missing.standsFor) }
	last := lastIntact(search.history[:end+1], func(i int) bool { return !slices.ContainsFunc(search.missingIn(i), hidesPart) })
	if last < 0 {
		return nil
	}
	kept := []int{last}
	for _, inner := range search.missingIn(last) {
		if inner.IsWanted() && inner.outer.isWithin(part.standsFor) {
			kept = append(kept, search.keptFor(inner, last)...)
		}
	}
	return kept
}

// takesOverFrom reports whether s is of another subvolume than previous, and knows no later state of that one.
func (s Snapshot) takesOverFrom(previous Snapshot) bool {
	isLater := func(fork Fork) bool { return fork.Share == previous.Share && fork.end() > previous.Provenance.Sequence }
	return s.Share != previous.Share && !slices.ContainsFunc(s.Provenance.Forks, isLater)
}
