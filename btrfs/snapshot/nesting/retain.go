package nesting

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// Files move between a share and its parts, as when a folder becomes a subvolume. A partial restore point therefore depends
// on earlier ones, as an incremental backup depends on its full one:
//
//	While retention keeps a partial restore point, it also keeps the last whole one before it, and the last one without
//	each of its gaps.
//
// A place cannot tell a move from a deletion, so a file that never reached a whole restore point expires like a deleted one.

// Fallbacks returns the indexes of the snapshots on which the retained ones depend, in ascending order. history is that of
// one share, oldest first.
//
// A share that was restored from a partial restore point depends on the same snapshots, but its own do not show that. That
// restore point stays as the evidence.
func (h *Holdings) Fallbacks(history []model.Snapshot, isRetained func(index int) bool) (kept []int) {
	points := make(timeline, len(history))
	for i, s := range history {
		points[i] = judged{isIntact: s.IsIntact(), absent: h.absentFrom(s)}
	}
	for i, s := range history {
		wasRestored := i+1 < len(history) && history[i+1].ForgetsGapsOf(s)
		if points[i].isWhole() || (!isRetained(i) && !wasRestored) {
			continue
		}
		earlier := points.fallbacksOf(i)
		kept = append(kept, earlier...)
		hasFallback := len(earlier) > 0 || h.isConverted[s.Share] // that of a former folder is in the share around it
		if wasRestored && hasFallback {
			kept = append(kept, i)
		}
	}
	slices.Sort(kept)
	return slices.Compact(kept)
}

// timeline has the restore points of one share in one place, oldest first.
type timeline []judged

// judged is what the rule needs to know about a restore point.
type judged struct {
	isIntact bool
	absent   []absence
}

func (p judged) isWhole() bool { return len(p.absent) == 0 }

// lacks reports whether p lacks a subvolume, or one around it.
func (p judged) lacks(wanted absence) bool {
	return slices.ContainsFunc(p.absent, func(a absence) bool { return a.share == wanted.share || wanted.isInside(a) })
}

// fallbacksOf returns the restore points on which a partial one depends.
func (t timeline) fallbacksOf(partial int) (kept []int) {
	if whole, found := t.lastBefore(partial, judged.isWhole); found {
		kept = append(kept, whole)
	}
	for _, gap := range t[partial].absent {
		kept = append(kept, t.lastWithout(gap, partial)...)
	}
	return kept
}

// lastWithout returns the last restore point before end that does not have a gap. The copy that fills the gap there may
// have gaps itself, and the restore points without those follow.
func (t timeline) lastWithout(gap absence, end int) []int {
	last, found := t.lastBefore(end, func(p judged) bool { return !p.lacks(gap) })
	if !found {
		return nil
	}
	kept := []int{last}
	for _, inner := range t[last].absent {
		if inner.isInside(gap) {
			kept = append(kept, t.lastWithout(inner, last)...)
		}
	}
	return kept
}

// lastBefore returns the last intact restore point before end that fits.
func (t timeline) lastBefore(end int, fits func(judged) bool) (index int, found bool) {
	for i, p := range slices.Backward(t[:end]) {
		if p.isIntact && fits(p) {
			return i, true
		}
	}
	return 0, false
}

// absence is a subvolume whose files a restore point lacks. It goes by identity, because parts can be renamed.
type absence struct {
	share  btrfs.UUID
	around []btrfs.UUID
}

func (a absence) isInside(outer absence) bool { return slices.Contains(a.around, outer.share) }

// absentFrom returns the subvolumes whose files the place lacks for a snapshot.
func (h *Holdings) absentFrom(s model.Snapshot) []absence {
	absent := h.absentParts(h.Resolve(s), nil, map[btrfs.UUID]bool{})
	if h.IsEmptied(s) {
		absent = append(absent, absence{share: s.Share})
	}
	return absent
}

// absentParts returns the parts that a restore point lacks, and the converted folders that have left it without a copy.
// Those get no further snapshots with it, so a copy of any age will do. isVisited ends cycles, which moves can form.
func (h *Holdings) absentParts(point RestorePoint, around []btrfs.UUID, isVisited map[btrfs.UUID]bool) (absent []absence) {
	for _, part := range point.Lacking() {
		absent = append(absent, absence{part.Share, slices.Concat(around, part.around)})
	}
	for _, outer := range point.Subvolumes() {
		for _, c := range outer.Snapshot.Provenance.Departed() {
			if h.isExcluded[c.Share] || isVisited[c.Share] {
				continue
			}
			isVisited[c.Share] = true
			departed := absence{c.Share, slices.Concat(around, outer.around, []btrfs.UUID{outer.Share})}
			if copied, hasCopy := h.resolveNewest(c.Share); hasCopy {
				absent = append(absent, h.absentParts(copied, departed.around, isVisited)...)
			} else {
				absent = append(absent, departed)
			}
		}
	}
	return absent
}

// IsEmptied reports whether patterns have left no file of s and its parts. No owner wants that, so it is no chosen gap.
// A part that came with the share around it may be ignored like any folder.
func (h *Holdings) IsEmptied(s model.Snapshot) bool {
	return !h.isRequired[s.Origin] && ContentOf(h.Resolve(s).Subvolumes()) == model.Emptied
}
