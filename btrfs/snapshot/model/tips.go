package model

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
)

// AbandonedTips returns the indexes of the snapshots that end an abandoned branch: the history after them does not
// descend from them. history is that of one share, oldest first.
func AbandonedTips(history []Snapshot) []int {
	tips := slices.Concat(replacedTips(history), bypassedTips(history))
	slices.Sort(tips)
	return slices.Compact(tips)
}

// branchEnd finds the last snapshot of a branch, walking backwards. A damaged one does not replace the intact one before it.
type branchEnd struct{ hasTip, hasIntactTip bool }

// visit reports whether s is a tip, and returns the state for the snapshot before it.
func (e branchEnd) visit(s Snapshot) (branchEnd, bool) {
	isFirstIntact := s.IsIntact() && !e.hasIntactTip
	if !s.IsUnmodified() || (e.hasTip && !isFirstIntact) {
		return e, false
	}
	return branchEnd{hasTip: true, hasIntactTip: s.IsIntact()}, true
}

// replacedTips returns the abandoned tips of the subvolumes that another has followed.
func replacedTips(history []Snapshot) (tips []int) {
	ends := map[btrfs.UUID]branchEnd{}
	for i, s := range slices.Backward(history) {
		end, isTip := ends[s.Share].visit(s)
		ends[s.Share] = end
		if isTip && isLeftOut(s, history[i+1:]) {
			tips = append(tips, i)
		}
	}
	return tips
}

// isLeftOut reports whether the other subvolumes among the later snapshots lack the work in tip. The records of earlier
// releases show that only after a restore.
func isLeftOut(tip Snapshot, later []Snapshot) bool {
	next := slices.IndexFunc(later, func(s Snapshot) bool { return s.Share != tip.Share })
	if next < 0 || slices.ContainsFunc(later[next:], func(s Snapshot) bool { return s.Supersedes(tip) }) {
		return false
	}
	isFollowedByRestore := len(later[next].Provenance.Forks) > 0
	isFullyRecorded := len(tip.Provenance.Epochs) > 0
	return isFollowedByRestore || (isFullyRecorded && later[len(later)-1].lacksWorkOf(tip))
}

// Supersedes reports whether s covers the tip of another subvolume, or the state which that tip repeats.
func (s Snapshot) Supersedes(tip Snapshot) bool {
	repeated := Position{Subvolume: tip.Provenance.Repeats.Share, Sequence: tip.Provenance.Repeats.Sequence, Exact: true}
	covers := s.Provenance.Forks.compare(tip.Position()).Covers() || Compare(s.Position(), repeated).InTime().Covers()
	return s.Share != tip.Share && covers
}

func (s Snapshot) lacksWorkOf(other Snapshot) bool {
	order := Compare(s.Position(), other.Position())
	return order == Diverged || order == Older
}

// bypassedTips returns the abandoned tips after which the same subvolume continued on an older copy of its disk.
func bypassedTips(history []Snapshot) (tips []int) {
	type walk struct {
		next      Position // of the snapshot after the current one
		successor Position // the first after the current branch
		end       branchEnd
	}
	walks := map[btrfs.UUID]walk{}
	for i, s := range slices.Backward(history) {
		if len(s.Provenance.Epochs) == 0 {
			continue
		}
		position := s.Position()
		w := walks[s.Share]
		if w.next.bypasses(position) {
			w = walk{successor: w.next}
		}
		end, isTip := w.end.visit(s)
		walks[s.Share] = walk{next: position, successor: w.successor, end: end}
		continues := func(later Snapshot) bool { return later.IsIntact() && later.Position().descendsFrom(position) }
		if isTip && w.successor.bypasses(position) && !slices.ContainsFunc(history[i+1:], continues) {
			tips = append(tips, i)
		}
	}
	return tips
}

// Witnesses returns the indexes of the snapshots that must stay as the proof that others are Abandoned. Each is the last
// whose epochs reach back to the start of its branch.
func Witnesses(history []Snapshot) (witnesses []int) {
	for _, tip := range history {
		if !tip.Abandoned {
			continue
		}
		for i, s := range slices.Backward(history) {
			if s.Position().bypasses(tip.Position()) {
				witnesses = append(witnesses, i)
				break
			}
		}
	}
	return slices.DeleteFunc(witnesses, func(i int) bool { return i == len(history)-1 }) // the newest stays anyway
}

// SideTips returns the indexes of the snapshots that may have work which the last one lacks, although the records do not
// justify an alarm. history is as for AbandonedTips.
func SideTips(history []Snapshot) []int {
	var tips []int
	abandoned := AbandonedTips(history)
	following := map[btrfs.UUID]Position{}
	for i, s := range slices.Backward(history) {
		if !s.IsUnmodified() {
			continue
		}
		next, isFollowed := following[s.Share]
		following[s.Share] = s.Position()
		if isFollowed && Compare(next, s.Position()) != Older {
			continue
		}
		isCovered := slices.ContainsFunc(history[i+1:], func(later Snapshot) bool { return Compare(later.Position(), s.Position()).Covers() })
		if history[len(history)-1].lacksWorkOf(s) && !isCovered && !slices.Contains(abandoned, i) {
			tips = append(tips, i)
		}
	}
	return tips
}

// LastWithIgnoredFiles returns the indexes of the snapshots that may have files which the share lost when it was restored
// from a filtered copy: the last intact one with each other filter. history is as for AbandonedTips.
func LastWithIgnoredFiles(history []Snapshot) (last []int) {
	isFound := map[ignore.Filter]bool{}
	for i, s := range slices.Backward(history) {
		isLacked := history[len(history)-1].Provenance.Forks.compare(s.Position()) == NewerInPart
		if isLacked && s.IsIntact() && !isFound[s.Provenance.Ignored] {
			isFound[s.Provenance.Ignored] = true
			last = append(last, i)
		}
	}
	return last
}
