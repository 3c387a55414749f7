package model

import (
	"maps"
	"slices"
	"sync"

	"btrmesh/btrfs"
)

// Holdings knows which states of which subvolumes one place has. After the last Add, it is safe for concurrent use.
type Holdings struct {
	records   map[btrfs.UUID]Provenance // by origin
	reached   map[btrfs.UUID]uint64     // by subvolume, the highest Sequence
	own       map[btrfs.UUID][]heirs    // by subvolume, an entry for each of its snapshots
	restored  map[btrfs.UUID][]heirs    // the same for the subvolumes that continue its history
	wasFolder map[btrfs.UUID]bool       // a snapshot records the conversion that made the subvolume
	whole     func() map[btrfs.UUID][]heirs
}

// heirs are the subvolumes that may have taken files from the share of a snapshot, without the excluded ones.
type heirs []btrfs.UUID

func heirsOf(p Provenance) (list heirs) {
	for _, part := range p.Parts {
		if part.IsWanted() {
			list = append(list, part.Share)
		}
	}
	for _, c := range p.departed() {
		list = append(list, c.Share)
	}
	return list
}

// NewHoldings returns the holdings of an empty place.
func NewHoldings() *Holdings {
	h := &Holdings{
		records: map[btrfs.UUID]Provenance{}, reached: map[btrfs.UUID]uint64{},
		own: map[btrfs.UUID][]heirs{}, restored: map[btrfs.UUID][]heirs{}, wasFolder: map[btrfs.UUID]bool{},
	}
	h.whole = sync.OnceValue(h.findWhole)
	return h
}

// Add notes a snapshot, whose Lineage may be zero. All calls must precede the first query.
func (h *Holdings) Add(s Snapshot) {
	p := s.Provenance
	if !s.Origin.IsZero() {
		h.records[s.Origin] = p
	}
	h.reached[s.Share] = max(h.reached[s.Share], p.Sequence)
	list := heirsOf(p)
	h.own[s.Share] = append(h.own[s.Share], list)
	if s.Lineage != s.Share {
		h.restored[s.Lineage] = append(h.restored[s.Lineage], list)
	}
	for _, fork := range p.Forks {
		if !fork.IsByHand() { // only the lineage tells a rollback from an unrelated subvolume
			h.restored[fork.Share] = append(h.restored[fork.Share], list)
		}
	}
	for _, c := range p.Conversions {
		h.wasFolder[c.Share] = true
	}
}

// HasWhole reports whether the place has a snapshot of a subvolume, of any age, and a whole copy of each of its heirs.
func (h *Holdings) HasWhole(share btrfs.UUID) bool { return len(h.whole()[share]) > 0 }

// findWhole eliminates subvolumes instead of recursing, because moves can make two of them the heirs of each other.
func (h *Holdings) findWhole() map[btrfs.UUID][]heirs {
	whole := maps.Clone(h.restored)
	maps.Copy(whole, h.own) // a restored subvolume does not know what it lacks, so the original decides
	delete(whole, btrfs.UUID{})
	isMissing := func(share btrfs.UUID) bool { return len(whole[share]) == 0 }
	isComplete := func(list heirs) bool { return !slices.ContainsFunc(list, isMissing) }
	for {
		before := len(whole)
		maps.DeleteFunc(whole, func(_ btrfs.UUID, snapshots []heirs) bool { return !slices.ContainsFunc(snapshots, isComplete) })
		if len(whole) == before {
			return whole
		}
	}
}

// KeptForMovedFiles returns the indexes of the snapshots that may have the last copy of files which have moved into other
// subvolumes. history is as for AbandonedTips.
func (h *Holdings) KeptForMovedFiles(history []Snapshot, isRetained func(index int) bool) []int {
	kept := slices.Concat(KeptForConversions(history, h), h.keptForMissingParts(history, isRetained))
	slices.Sort(kept)
	return slices.Compact(kept)
}
