package catalog

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/ignore"
	"btrmesh/internal/snapshot/model"
)

// arrivals indexes the unmodified snapshots that one source has sent.
type arrivals struct {
	origins  map[btrfs.UUID]bool
	lineages map[btrfs.UUID]bool
	latest   map[btrfs.UUID]time.Time        // by subvolume
	fileless map[btrfs.UUID]model.Provenance // of the filtered snapshots without a file, by origin
}

func newArrivals() *arrivals {
	return &arrivals{
		origins: map[btrfs.UUID]bool{}, lineages: map[btrfs.UUID]bool{}, latest: map[btrfs.UUID]time.Time{},
		fileless: map[btrfs.UUID]model.Provenance{},
	}
}

func (a *arrivals) add(got receive.Received, provenance model.Provenance) {
	if provenance.Remainder != ignore.SomeFiles {
		a.fileless[got.Snapshot] = provenance
	}
	a.origins[got.Snapshot] = true
	a.lineages[got.Lineage] = true
	if got.Taken.After(a.latest[got.ShareUUID]) {
		a.latest[got.ShareUUID] = got.Taken
	}
}

// hasPart implements model.HasPart. Any copy counts for a part that was not snapshotted together with outer.
func (a *arrivals) hasPart(outer model.Snapshot, part model.Part) bool {
	latest, hasCopy := a.latest[part.Share]
	if part.Snapshot.IsZero() {
		return hasCopy || (!part.Share.IsZero() && a.lineages[part.Share])
	}
	return a.origins[part.Snapshot] || latest.After(outer.Taken)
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
