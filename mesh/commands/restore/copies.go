package restore

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
)

// StoredCopy is a snapshot in one place.
type StoredCopy struct {
	model.Snapshot
	Shelf      *Shelf        // nil for a source snapshot
	source     catalog.Entry // zero for a replica
	unreadable bool          // reading it, or another snapshot of its replica, has failed
}

func (c StoredCopy) isIntact() bool { return c.IsIntact() && !c.unreadable }

// IsAtHand reports whether c is in the destination pool.
func (c StoredCopy) IsAtHand() bool { return c.Shelf == nil || c.Shelf.Stored != nil }

func (c StoredCopy) isInVault() bool { return c.Shelf != nil && model.IsVault(c.Shelf.Copy.PoolName) }

// lastUnfiltered names the last snapshot that the vault of a filtered copy stored without patterns, or returns "".
func (c StoredCopy) lastUnfiltered() string {
	if c.Shelf == nil {
		return ""
	}
	for _, s := range slices.Backward(c.Shelf.Snapshots) {
		if s.PrecedesFilter && s.IsIntact() && s.IsOfSameShare(c.Snapshot) {
			return s.Name
		}
	}
	return ""
}

// copiesOf returns the copies of a snapshot that an earlier history has listed, cheapest first.
func (f *Finder) copiesOf(origin btrfs.UUID) []StoredCopy {
	var copies []StoredCopy
	for _, e := range f.Own {
		if e.Origin == origin {
			copies = append(copies, StoredCopy{Snapshot: e.Snapshot, source: e, unreadable: f.unreadable[e.Local]})
		}
	}
	for _, s := range f.Shelves {
		for _, snap := range slices.Backward(s.Snapshots) { // a repaired copy follows its original
			if snap.Origin == origin && snap.IsUnmodified() {
				copies = append(copies, StoredCopy{Snapshot: snap.Snapshot, Shelf: s, unreadable: s.hasUnreadable(snap.Snapshot)})
				break
			}
		}
	}
	slices.SortStableFunc(copies, func(a, b StoredCopy) int { return cmp.Compare(f.distance(a), f.distance(b)) })
	return slices.DeleteFunc(copies, func(c StoredCopy) bool { return !c.IsUnmodified() })
}

// intactCopiesOf returns the intact copies of a snapshot, followed by those of other snapshots with the
// same content. It returns filtered copies only if there is no other, and then first those with the filter of s.
func (f *Finder) intactCopiesOf(s model.Snapshot) []StoredCopy {
	origins := []btrfs.UUID{s.Origin}
	consider := func(other model.Snapshot) {
		isEqual := model.Compare(other.Position(), s.Position()).InTime() == model.Same
		if isEqual && !slices.Contains(origins, other.Origin) {
			origins = append(origins, other.Origin)
		}
	}
	for _, e := range f.Own {
		consider(e.Snapshot)
	}
	for _, at := range f.Shelves {
		for _, other := range at.Snapshots {
			consider(other.Snapshot)
		}
	}
	var intact []StoredCopy
	for _, origin := range origins {
		intact = append(intact, seq.Filter(f.copiesOf(origin), StoredCopy.isIntact)...)
	}
	if unfiltered := withoutFiltered(intact); len(unfiltered) > 0 {
		return unfiltered
	}
	slices.SortStableFunc(intact, func(a, b StoredCopy) int { return seq.TrueFirst(!a.IgnoresFilesOf(s), !b.IgnoresFilesOf(s)) })
	return intact
}

func withoutFiltered(copies []StoredCopy) []StoredCopy {
	return slices.DeleteFunc(slices.Clone(copies), StoredCopy.IsFiltered)
}

// asWrittenBy returns the copy of a filtered snapshot that is in the vault of t, if that has one. Another vault may lack
// other files.
func (f *Finder) asWrittenBy(t state.Task, s model.Snapshot) model.Snapshot {
	if !s.IsFiltered() {
		return s
	}
	for _, at := range f.Shelves {
		for _, own := range at.Snapshots {
			isSameState := own.Share == s.Share && own.Name == s.Name // a download has another origin
			if isSameState && own.IsIntact() && at.IsWrittenBy(t) {
				return own.Snapshot
			}
		}
	}
	return s
}

// withRulesOf returns the copy of a filtered part that has the same patterns as the share around it, if there is one.
func (f *Finder) withRulesOf(root, part model.Snapshot) model.Snapshot {
	if !part.IsFiltered() {
		return part
	}
	wanted := root.Provenance.Ignored
	wanted.Part = part.Provenance.Ignored.Part
	for _, c := range f.copiesOf(part.Origin) {
		if c.isIntact() && c.Provenance.Ignored == wanted {
			return c.Snapshot
		}
	}
	return part
}

// SourcesOf returns the copies from which to create a subvolume, best first. If only vaults have the snapshot, a pool
// whose newest snapshot has the same state takes precedence. That spares a download, and gives
// the next run to that pool a parent.
func (f *Finder) SourcesOf(s model.Snapshot) []StoredCopy {
	copies := f.intactCopiesOf(s)
	if len(copies) == 0 || !copies[0].isInVault() {
		return copies
	}
	isCurrentInPool := func(c StoredCopy) bool {
		if c.Shelf == nil || c.isInVault() {
			return false
		}
		reported, _ := f.Reported().Copy(c.Shelf.Copy.Route())
		return reported.Snapshot == c.Origin
	}
	slices.SortStableFunc(copies, func(a, b StoredCopy) int { return seq.TrueFirst(isCurrentInPool(a), isCurrentInPool(b)) })
	return copies
}

// bestCopyOf returns the copy that a restore or salvage of s tries first. A modified snapshot is its own copy.
func (f *Finder) bestCopyOf(s model.Snapshot) StoredCopy {
	if copies := append(f.SourcesOf(s), f.copiesOf(s.Origin)...); len(copies) > 0 {
		return copies[0]
	}
	return StoredCopy{Snapshot: s}
}

func (f *Finder) distance(c StoredCopy) int {
	switch {
	case c.IsAtHand():
		return 0
	case c.isInVault(): // downloads from a bucket are billed
		return 4
	case c.Shelf.Copy.ID.Holder == f.me:
		return 1
	case !c.Shelf.IsRelayed():
		return 2
	default:
		return 3
	}
}

// noteUnreadable records that reading a copy has failed.
func (f *Finder) noteUnreadable(c StoredCopy) {
	if c.Shelf == nil {
		f.unreadable[c.Local] = true
	} else {
		c.Shelf.unreadable[c.Origin] = true
	}
}

// noteModified records that a source snapshot has changed since it was taken.
func (f *Finder) noteModified(c StoredCopy) {
	for i, e := range f.Own {
		if e.Local == c.Local {
			f.Own[i].Condition = model.Modified
		}
	}
}
