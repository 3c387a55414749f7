package recovery

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/support/seq"
	"btrmesh/mesh/internal/facts/catalog"
)

// storedCopy is a snapshot in one place.
type storedCopy struct {
	model.Snapshot
	shelf      *shelf        // nil for a source snapshot
	source     catalog.Entry // zero for a replica
	unreadable bool          // reading it, or another snapshot of its replica, has failed
	assumed    bool          // its holder cannot list snapshots
}

func (c storedCopy) isIntact() bool { return c.IsIntact() && !c.unreadable }

// isAtHand reports whether c is in the destination pool.
func (c storedCopy) isAtHand() bool { return c.shelf == nil || c.shelf.stored != nil }

func (c storedCopy) isInVault() bool { return c.shelf != nil && model.IsVault(c.shelf.Copy.PoolName) }

// copiesOf returns the copies of a snapshot that an earlier history has listed, cheapest first.
func (f *finder) copiesOf(origin btrfs.UUID) []storedCopy {
	var copies []storedCopy
	for _, e := range f.own {
		if e.Origin == origin {
			copies = append(copies, storedCopy{Snapshot: e.Snapshot, source: e, unreadable: f.unreadable[e.Local]})
		}
	}
	for _, s := range f.shelves {
		for _, snap := range slices.Backward(s.snapshots) { // a repaired copy follows its original
			if snap.Origin == origin && snap.IsUnmodified() {
				copies = append(copies, storedCopy{
					Snapshot: snap.Snapshot, shelf: s, unreadable: s.hasUnreadable(snap.Snapshot), assumed: s.Unlisted,
				})
				break
			}
		}
	}
	slices.SortStableFunc(copies, func(a, b storedCopy) int { return cmp.Compare(f.distance(a), f.distance(b)) })
	return slices.DeleteFunc(copies, func(c storedCopy) bool { return !c.IsUnmodified() })
}

// intactCopiesOf returns the intact copies of a snapshot, followed by those of other snapshots with the
// same content.
func (f *finder) intactCopiesOf(s model.Snapshot) []storedCopy {
	origins := []btrfs.UUID{s.Origin}
	consider := func(other model.Snapshot) {
		isEqual := model.Compare(other.Position(), s.Position()) == model.Same
		if isEqual && !slices.Contains(origins, other.Origin) {
			origins = append(origins, other.Origin)
		}
	}
	for _, e := range f.own {
		consider(e.Snapshot)
	}
	for _, at := range f.shelves {
		for _, other := range at.snapshots {
			consider(other.Snapshot)
		}
	}
	var intact []storedCopy
	for _, origin := range origins {
		intact = append(intact, seq.Filter(f.copiesOf(origin), storedCopy.isIntact)...)
	}
	return intact
}

// sourcesOf returns the copies from which to create a subvolume, best first. If only vaults have the snapshot, a pool
// whose newest snapshot has the same state takes precedence. That spares a download, and gives
// the next run to that pool a parent.
func (f *finder) sourcesOf(s model.Snapshot) []storedCopy {
	copies := f.intactCopiesOf(s)
	if len(copies) == 0 || !copies[0].isInVault() {
		return copies
	}
	isCurrentInPool := func(c storedCopy) bool {
		if c.shelf == nil || c.isInVault() {
			return false
		}
		reported, _ := f.reported().Copy(c.shelf.Copy.Route())
		return reported.Snapshot == c.Origin
	}
	slices.SortStableFunc(copies, func(a, b storedCopy) int { return seq.TrueFirst(isCurrentInPool(a), isCurrentInPool(b)) })
	return copies
}

// bestCopyOf returns the copy that a restore or salvage of s tries first. A modified snapshot is its own copy.
func (f *finder) bestCopyOf(s model.Snapshot) storedCopy {
	if copies := append(f.sourcesOf(s), f.copiesOf(s.Origin)...); len(copies) > 0 {
		return copies[0]
	}
	return storedCopy{Snapshot: s}
}

func (f *finder) distance(c storedCopy) int {
	switch {
	case c.isAtHand():
		return 0
	case c.isInVault(): // downloads from a bucket are billed
		return 4
	case c.shelf.Copy.ID.Holder == f.me:
		return 1
	case !c.shelf.IsRelayed():
		return 2
	default:
		return 3
	}
}

// noteUnreadable records that reading a copy has failed.
func (f *finder) noteUnreadable(c storedCopy) {
	if c.shelf == nil {
		f.unreadable[c.Local] = true
	} else {
		c.shelf.unreadable[c.Origin] = true
	}
}

// noteModified records that a source snapshot has changed since it was taken.
func (f *finder) noteModified(c storedCopy) {
	for i, e := range f.own {
		if e.Local == c.Local {
			f.own[i].Condition = model.Modified
		}
	}
}
