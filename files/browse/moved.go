package browse

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/internal/recyclebin"
	"btrmesh/internal/seq"
)

// A missing file has only moved if the present state has the same inode with the same data under a new name. Holders prove
// that without reading the data; see Match.ID. Their IDs differ, so a snapshot that two of them have translates between them.
// A file without such proof counts as deleted.

// maxMovedPaths limits the missing paths, and the new ones, that are examined for moves.
const maxMovedPaths = 100_000

// fileKey is equal for two sightings in one pool or vault only if they are the same file with the same content.
type fileKey struct {
	look  fileLook
	id    uint64
	stamp filetree.Stamp // only without an id. It survives the move of a directory above the file, but not its own.
}

// fileLook holds the attributes that a move preserves, and that are equal in all copies.
type fileLook struct {
	size     int64
	modified filetree.Time
	target   string
}

func lookOf(m Match) fileLook { return fileLook{m.Entry.Size, m.Entry.Modified, m.Entry.Target} }

func keyOf(m Match) fileKey {
	if m.ID == 0 {
		return fileKey{look: lookOf(m), stamp: m.Entry.Stamp}
	}
	return fileKey{look: lookOf(m), id: m.ID}
}

// destinationsOf returns the last paths of the missing files that have moved, by their former paths.
func (h *history) destinationsOf(ctx context.Context, present *snapshot, missing []sighting) (map[string]string, error) {
	files := seq.Filter(missing, func(s sighting) bool { return !s.Entry.IsDir() && !s.snapshot.isBatch }) // a batch has no moved file
	if len(files) == 0 {
		return nil, nil
	}
	arrived, err := h.arrivals(ctx, present, files)
	if err != nil {
		return nil, err
	}
	destinations := h.presentNames(ctx, present, files, arrived)
	isDeleted := func(s sighting) bool { return destinations[s.Entry.Path] == "" }
	maps.Copy(destinations, h.restoredNames(seq.Filter(files, isDeleted), arrived))
	deleted := seq.Filter(files, isDeleted)
	outsideBins := seq.Filter(deleted, func(s sighting) bool { return !recyclebin.Contains(s.Entry.Path) })
	elsewhere, err := h.deletedElsewhere(ctx, present, deleted)
	if err != nil {
		return nil, err
	}
	maps.Copy(destinations, h.laterNames(ctx, deleted, slices.Concat(outsideBins, elsewhere, arrived)))
	h.dropOldLinks(ctx, destinations, files)
	followMoves(destinations)
	return destinations, nil
}

// presentNames returns the paths that missing files have among the arrivals, by their former paths.
func (h *history) presentNames(ctx context.Context, present *snapshot, files, arrived []sighting) map[string]string {
	byKey := map[fileKey]string{}
	looks := map[fileLook]bool{}
	for _, s := range arrived {
		byKey[keyOf(s.Match)] = s.Entry.Path
		looks[lookOf(s.Match)] = true
	}
	files = seq.Filter(files, func(s sighting) bool { return looks[lookOf(s.Match)] })

	own := h.comparerOf(present)
	known := map[*holder]map[fileKey]string{own: byKey}
	destinations := map[string]string{}
	for _, s := range files {
		if _, isKnown := known[s.holder]; !isKnown {
			known[s.holder] = h.translate(ctx, byKey, own, s.holder, slices.Concat(files, arrived))
		}
		if known[s.holder] == nil {
			known[s.holder] = h.lastNames(ctx, s.holder, arrived)
		}
		if to, isMoved := known[s.holder][keyOf(s.Match)]; isMoved {
			destinations[s.Entry.Path] = to
		}
	}
	return destinations
}

// arrivals returns the files of the present state that look like a missing one, and whose names may be newer than that.
func (h *history) arrivals(ctx context.Context, present *snapshot, missing []sighting) ([]sighting, error) {
	oldest := missing[0].snapshot
	for _, s := range missing {
		if s.snapshot.age > oldest.age {
			oldest = s.snapshot
		}
	}
	newest := h.snapshots[slices.IndexFunc(h.snapshots, func(s *snapshot) bool { return !s.isLive() })]
	top := present.holders[0].shift.here // of its subvolume
	var spots []filetree.Spot
	if oldest != newest {
		spots = h.scopeIn(ctx, top, Missing, oldest, newest)
	}
	if present != newest {
		spots = append(spots, h.scopeIn(ctx, top, Changed, present, newest)...)
	}
	return h.lookalikes(ctx, present, top, filetree.NewScope(spots), missing)
}

// lookalikes returns the files in a scope below top that a state has, and that look like a missing one.
func (h *history) lookalikes(ctx context.Context, in *snapshot, top string, scope filetree.Scope, missing []sighting) ([]sighting, error) {
	looks := map[fileLook]bool{}
	for _, s := range missing {
		looks[lookOf(s.Match)] = true
	}
	c := h.cursorIn(scope, filetree.Range{Dir: top, Recursive: true}, in)
	c.query.Identify = true
	var found []sighting
	for ; len(found) < maxMovedPaths; c.advance() {
		next, err := c.peek(ctx)
		if next == nil {
			return found, err
		}
		if !next.Entry.IsDir() && looks[lookOf(next.Match)] && !recyclebin.Contains(next.Entry.Path) {
			found = append(found, *next)
		}
	}
	return found, nil
}

// translate converts the keys of one holder into those of another. candidates has the paths that the files may have in a
// snapshot which both hold.
func (h *history) translate(ctx context.Context, byKey map[fileKey]string, from, to *holder, candidates []sighting) map[fileKey]string {
	if from == nil {
		return nil
	}
	common := h.newestInBoth(Missing, from, to)
	if common == nil {
		return nil
	}
	var paths []string
	for _, s := range candidates {
		paths = append(paths, s.Entry.Path)
	}
	theirs := h.keysIn(ctx, to, common, paths)
	translated := map[fileKey]string{}
	for name, key := range h.keysIn(ctx, from, common, paths) {
		destination, hasArrived := byKey[key]
		if other, isInBoth := theirs[name]; hasArrived && isInBoth {
			translated[other] = destination
		}
	}
	return translated
}

// lastNames stands in for translate if a holder has no snapshot in common with the share, like the replica from which a failover
// made it. It returns the keys of those arrivals that look the same in the holder's newest snapshot. The result is not nil.
func (h *history) lastNames(ctx context.Context, at *holder, arrived []sighting) map[fileKey]string {
	names := map[fileKey]string{}
	i := slices.IndexFunc(h.snapshots, func(s *snapshot) bool { return !s.isBatch && slices.Contains(s.holders, at) })
	if i < 0 {
		return names
	}
	looks := map[string]fileLook{}
	for _, s := range arrived {
		looks[s.Entry.Path] = lookOf(s.Match)
	}
	for name, key := range h.keysIn(ctx, at, h.snapshots[i], slices.Collect(maps.Keys(looks))) {
		if key.look == looks[name] {
			names[key] = name
		}
	}
	return names
}

// dropOldLinks removes the destinations that were hard links to their file before it went missing.
func (h *history) dropOldLinks(ctx context.Context, destinations map[string]string, files []sighting) {
	linked := map[snapshotCopy]map[string]sighting{} // by destination
	for _, s := range files {
		to, isMoved := destinations[s.Entry.Path]
		if !isMoved || !s.Entry.Linked {
			continue
		}
		at := snapshotCopy{s.holder, s.snapshot}
		if linked[at] == nil {
			linked[at] = map[string]sighting{}
		}
		linked[at][to] = s
	}
	old := map[string]bool{}
	for at, byDestination := range linked {
		for to, key := range h.keysIn(ctx, at.holder, at.snapshot, slices.Collect(maps.Keys(byDestination))) {
			old[to] = old[to] || key == keyOf(byDestination[to].Match)
		}
	}
	maps.DeleteFunc(destinations, func(_, to string) bool { return old[to] })
}

// keysIn returns the keys of those paths that one copy of a snapshot has. If it fails, the gap is reported and the files
// count as deleted.
func (h *history) keysIn(ctx context.Context, at *holder, s *snapshot, paths []string) map[string]fileKey {
	var spots []filetree.Spot
	for _, name := range paths {
		spots = append(spots, filetree.Spot{Path: name})
	}
	q := SearchQuery{
		Snapshots: []btrfs.UUID{s.origin}, Range: filetree.Range{Dir: at.shift.here, Recursive: true}, Limit: maxMatches,
		Only: filetree.NewScope(spots), Identify: true,
	}
	keys := map[string]fileKey{}
	for {
		page, err := at.Store.Search(ctx, q)
		if err != nil {
			at.skip(s.name, "moved files were not recognised: "+err.Error())
			return nil
		}
		for _, m := range page {
			keys[m.Entry.Path] = keyOf(m)
			q.Range.After = m.Entry.Path
		}
		if len(page) < q.Limit {
			return keys
		}
	}
}

// summarize reduces missing paths to those that tell the whole story, and sets movedTo in them. A directory stands for its
// contents if they are all deleted, or have all moved along with it. missing is in walk order, and has the contents of each
// directory in it.
func summarize(missing []sighting, destinations map[string]string) (summary []sighting) {
	for len(missing) > 0 {
		top := missing[0]
		end := 1
		for end < len(missing) && strings.HasPrefix(missing[end].Entry.Path, top.Entry.Path+"/") {
			end++
		}
		to, isUniform := commonFate(top.Entry.Path, missing[:end], destinations)
		if !isUniform {
			end = 1
		} else {
			top.movedTo = to
			summary = append(summary, top)
		}
		missing = missing[end:]
	}
	return summary
}

// commonFate returns the place to which the files at and below top have moved, or "" if they were deleted. It reports false
// if they differ in that.
func commonFate(top string, tree []sighting, destinations map[string]string) (movedTo string, isUniform bool) {
	isFirst := true
	for _, s := range tree {
		if s.Entry.IsDir() {
			continue
		}
		to, isMoved := destinations[s.Entry.Path]
		root, keptItsPlace := strings.CutSuffix(to, strings.TrimPrefix(s.Entry.Path, top))
		if isMoved && !keptItsPlace {
			return "", false
		}
		if !isFirst && root != movedTo {
			return "", false
		}
		movedTo = root
		isFirst = false
	}
	return movedTo, true
}

// withPrefix returns s with the paths that it has in a share which contains its own at dir.
func (s sighting) withPrefix(dir string) sighting {
	s.Entry.Path = path.Join(dir, s.Entry.Path)
	if s.movedTo != "" {
		s.movedTo = path.Join(dir, s.movedTo)
	}
	return s
}
