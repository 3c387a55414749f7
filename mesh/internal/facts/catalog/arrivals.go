package catalog

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/ignore"
	"btrmesh/internal/snapshot/model"
)

// arrivals indexes the unmodified snapshots that one source has sent.
type arrivals struct {
	origins    map[btrfs.UUID]bool
	subvolumes map[btrfs.UUID]bool             // that have any snapshot, and their lineages
	fileless   map[btrfs.UUID]model.Provenance // of the filtered snapshots without a file, by origin
}

func newArrivals() *arrivals {
	return &arrivals{origins: map[btrfs.UUID]bool{}, subvolumes: map[btrfs.UUID]bool{}, fileless: map[btrfs.UUID]model.Provenance{}}
}

func (a *arrivals) add(got receive.Received, provenance model.Provenance) {
	if provenance.Remainder != ignore.SomeFiles {
		a.fileless[got.Snapshot] = provenance
	}
	a.origins[got.Snapshot] = true
	a.subvolumes[got.Lineage] = true
	a.subvolumes[got.ShareUUID] = true
}

// hasPart implements model.HasPart. Any copy counts for a part that was not snapshotted together with the share around it.
func (a *arrivals) hasPart(part model.Part) bool {
	if part.Snapshot.IsZero() {
		return !part.Share.IsZero() && a.subvolumes[part.Share]
	}
	return a.origins[part.Snapshot]
}

// lastBeforeEmpty returns the index of the last intact snapshot of a share whose patterns have left a file, if the newest
// has none. Otherwise it returns -1. A part may be ignored like any folder.
func (a *arrivals) lastBeforeEmpty(history []model.Snapshot) int {
	isEmpty := func(s model.Snapshot) bool { return ignore.LeavesNothing(a.remainders(s)) }
	if newest := history[len(history)-1]; newest.Provenance.Ignored.Part != "" || !isEmpty(newest) {
		return -1
	}
	for i, s := range slices.Backward(history) {
		if s.IsIntact() && !isEmpty(s) {
			return i
		}
	}
	return -1
}

// remainders returns those of s and its parts, as far as they can make it empty. A part that has not arrived has no file here.
func (a *arrivals) remainders(s model.Snapshot) (all []ignore.Remainder) {
	isSeen := map[btrfs.UUID]bool{}
	for queue := []model.Provenance{s.Provenance}; len(queue) > 0; queue = queue[1:] {
		all = append(all, queue[0].Remainder)
		for _, part := range queue[0].RequiredParts() {
			if !a.origins[part.Snapshot] {
				all = append(all, ignore.AllIgnored)
			} else if !isSeen[part.Snapshot] {
				isSeen[part.Snapshot] = true
				queue = append(queue, a.fileless[part.Snapshot])
			}
		}
	}
	return all
}
