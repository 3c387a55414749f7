package backfill

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/catalog"
)

// histories has the snapshots of the two copies, oldest first. to is not empty.
type histories struct {
	from, to []model.Snapshot
	merged   []model.Snapshot
	isThere  map[btrfs.UUID]bool // by origin: to has an intact copy
	isListed map[btrfs.UUID]bool // or any copy
}

func compare(live btrfs.UUID, from, to []model.Snapshot) histories {
	h := histories{from: from, to: to, merged: model.MergeFor(live, from, to), isThere: map[btrfs.UUID]bool{}, isListed: map[btrfs.UUID]bool{}}
	for _, s := range to {
		h.isThere[s.Origin] = s.IsIntact() // a repaired copy follows its original
		h.isListed[s.Origin] = true
	}
	return h
}

// rules are the retentions of the two copies.
type rules struct{ from, to plan.Keep }

// missing returns the snapshots to send, newest first, and counts those that cannot go. A snapshot that neither retention
// keeps is sent, because the new holder saves its deleted files.
func (h histories) missing(keep rules, isPinned, isSent func(btrfs.UUID) bool, now time.Time) (send []model.Snapshot, left LeftOutError) {
	keptBefore := catalog.RetainedBy(keep.from, h.merged, now)
	keptAfter := catalog.RetainedBy(keep.to, h.merged, now)
	for _, s := range slices.Backward(h.merged) {
		switch {
		case h.isListed[s.Origin] || isSent(s.Origin):
		case !s.IsIntact():
			left.Damaged++
		case keptBefore[s.Origin] != nil && keptAfter[s.Origin] == nil && !isPinned(s.Origin):
			left.Unwanted++
		default:
			send = append(send, s)
		}
	}
	return send, left
}

// successor returns the snapshot of the new copy in front of which s belongs.
func (h histories) successor(s model.Snapshot) btrfs.UUID {
	for _, later := range h.merged[indexOf(h.merged, s.Origin)+1:] {
		if h.isListed[later.Origin] {
			return later.Origin
		}
	}
	return h.to[len(h.to)-1].Origin
}

// neighbours returns the other intact snapshots of the old copy, on either side of s and nearest first.
func (h histories) neighbours(s model.Snapshot) (newer, older []model.Snapshot) {
	isUnfit := func(other model.Snapshot) bool { return !other.IsIntact() || other.Origin == s.Origin }
	i := indexOf(h.from, s.Origin)
	newer = slices.DeleteFunc(slices.Clone(h.from[i+1:]), isUnfit)
	older = slices.DeleteFunc(slices.Clone(h.from[:i]), isUnfit)
	slices.Reverse(older)
	return newer, older
}

// parent returns the snapshot of the new copy on which the stream of s builds. isOwn reports whether the source has the
// original of a snapshot.
func (h histories) parent(s model.Snapshot, isOwn func(btrfs.UUID) bool) (_ model.Snapshot, found bool) {
	candidates, older := h.neighbours(s)
	for _, other := range h.to { // the old copy may have stopped before the new one began
		if other.Share == s.Share && isOwn(s.Origin) && isOwn(other.Origin) {
			candidates = append(candidates, other)
		}
	}
	for _, candidate := range append(candidates, older...) {
		if h.isThere[candidate.Origin] {
			return candidate, true
		}
	}
	return model.Snapshot{}, false
}

func indexOf(history []model.Snapshot, origin btrfs.UUID) int {
	return slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Origin == origin })
}
