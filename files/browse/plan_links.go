package browse

import (
	"context"
	"slices"

	"btrmesh/btrfs/filetree"
)

// Limits of the search for the names of one file.
const (
	maxLinkCandidates = 100_000 // files with one name that are remembered, in case an earlier snapshot has another
	maxLinkProofs     = 4       // for each file; a proof costs two queries
)

// hardLink refers to the earlier name of a file in a plan.
type hardLink struct {
	path     string // in the same subvolume
	expected filetree.Metadata
}

// linkFinder recognises the hard links among the files of one subvolume, even if they were deleted in different runs.
type linkFinder struct {
	history *history
	byInode map[snapshotInode]string         // the first name of each file that has several
	alike   map[filetree.Metadata][]linkable // the first names
	singles int                              // those in alike that had one name

	restored map[restoredLook][]string // the files that an interrupted restore has created
}

type restoredLook struct{ size, modified int64 }

// addRestored makes a file that an interrupted restore has created the first name of its hard links.
func (l *linkFinder) addRestored(name string, c filetree.Created) {
	look := restoredLook{c.Size, c.Modified}
	l.restored[look] = append(l.restored[look], name)
}

func (l *linkFinder) amongRestored(ctx context.Context, seen sighting) string {
	candidates := l.restored[restoredLook{seen.Entry.Size, seen.Entry.Modified.UTC().UnixNano()}]
	if !seen.Entry.Linked || len(candidates) == 0 {
		return ""
	}
	keys := l.history.keysIn(ctx, seen.holder, seen.snapshot, append(slices.Clip(candidates), seen.Entry.Path))
	for _, name := range candidates {
		if key, wasThere := keys[name]; wasThere && key == keys[seen.Entry.Path] {
			return name
		}
	}
	return ""
}

type snapshotInode struct {
	snapshot *snapshot
	inode
}

type linkable struct {
	snapshot *snapshot
	path     string
	isLinked bool
}

func newLinkFinder(h *history) *linkFinder {
	return &linkFinder{
		history: h, byInode: map[snapshotInode]string{}, alike: map[filetree.Metadata][]linkable{}, restored: map[restoredLook][]string{},
	}
}

// find returns the link to an earlier name of a file. If there is none, it remembers this name and returns nil.
func (l *linkFinder) find(ctx context.Context, seen sighting) *hardLink {
	if seen.Entry.IsDir() {
		return nil
	}
	first := l.byInode[snapshotInode{seen.snapshot, seen.inode()}]
	if first == "" {
		first = l.inOtherSnapshot(ctx, seen)
	}
	if first == "" {
		first = l.amongRestored(ctx, seen)
	}
	if first == "" {
		l.remember(seen)
		return nil
	}
	l.byInode[snapshotInode{seen.snapshot, seen.inode()}] = first
	return &hardLink{path: first, expected: seen.Entry.Metadata}
}

func linkableOf(s sighting) linkable {
	return linkable{s.snapshot, s.Entry.Path, s.Entry.Linked}
}

// remember makes a file a first name.
func (l *linkFinder) remember(seen sighting) {
	switch {
	case seen.Entry.Linked:
		l.byInode[snapshotInode{seen.snapshot, seen.inode()}] = seen.Entry.Path
	case l.singles == maxLinkCandidates:
		return
	default:
		l.singles++
	}
	if known := l.alike[seen.Entry.Metadata]; len(known) < maxLinkProofs {
		l.alike[seen.Entry.Metadata] = append(known, linkableOf(seen))
	}
}

func (l *linkFinder) inOtherSnapshot(ctx context.Context, seen sighting) string {
	for _, first := range l.alike[seen.Entry.Metadata] {
		older, newer := first, linkableOf(seen)
		if older.snapshot.age < newer.snapshot.age {
			older, newer = newer, older
		}
		if older.isLinked && older.snapshot != newer.snapshot && l.isSameFile(ctx, older, newer) {
			return first.path
		}
	}
	return ""
}

// isSameFile asks a holder of both snapshots, because the IDs of two holders differ.
func (l *linkFinder) isSameFile(ctx context.Context, older, newer linkable) bool {
	for _, at := range older.snapshot.holders {
		if at.hasAll(older.snapshot) && at.hasAll(newer.snapshot) {
			then, wasThere := l.history.keysIn(ctx, at, older.snapshot, []string{older.path})[older.path]
			return wasThere && then == l.history.keysIn(ctx, at, newer.snapshot, []string{newer.path})[newer.path]
		}
	}
	return false
}
