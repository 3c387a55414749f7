package browse

import (
	"context"
	"maps"
	"slices"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
)

// A file that moved and was then deleted is missing under each of its names. Only the last one counts as deleted. The earlier
// ones have moved to it, also after the file has been restored there.

// snapshotCopy is a snapshot in one holder.
type snapshotCopy struct {
	holder   *holder
	snapshot *snapshot
}

// laterNames returns the next names of missing files that were deleted under those, by their former paths. candidates has the
// newest sightings of the paths that they may have moved to.
func (h *history) laterNames(ctx context.Context, files, candidates []sighting) map[string]string {
	byLook := map[fileLook][]sighting{}
	for _, s := range candidates {
		byLook[lookOf(s.Match)] = append(byLook[lookOf(s.Match)], s)
	}
	names := map[string]string{}
	for last, group := range byLastCopy(files) {
		maps.Copy(names, h.namesAfter(ctx, last, group, byLook))
	}
	return names
}

func byLastCopy(files []sighting) map[snapshotCopy][]sighting {
	groups := map[snapshotCopy][]sighting{}
	for _, s := range files {
		last := snapshotCopy{s.holder, s.snapshot}
		groups[last] = append(groups[last], s)
	}
	return groups
}

// deletedElsewhere returns the candidates for laterNames that are outside the path of h, and missing too.
func (h *history) deletedElsewhere(ctx context.Context, present *snapshot, files []sighting) ([]sighting, error) {
	top := present.holders[0].shift.here // of its subvolume
	if h.path == top {
		return nil, nil
	}
	var found []sighting
	for last, group := range byLastCopy(files) {
		later := h.snapshotsAfter(last)
		if len(later) == 0 || later[0] == present {
			continue
		}
		arrived, err := h.lookalikes(ctx, later[0], top, h.scopeIn(ctx, top, Missing, last.snapshot, later[0]), group)
		if err != nil {
			return nil, err
		}
		found = append(found, seq.Filter(arrived, func(s sighting) bool { return !nesting.Contains(h.path, s.Entry.Path) })...)
	}
	if len(found) == 0 {
		return nil, nil
	}
	var paths []string
	for _, s := range found {
		paths = append(paths, s.Entry.Path)
	}
	remaining := h.keysIn(ctx, present.holders[0], present, paths)
	return seq.Filter(found, func(s sighting) bool {
		_, exists := remaining[s.Entry.Path]
		return remaining != nil && !exists
	}), nil
}

// namesAfter is like laterNames for the files that were last seen in one copy of a snapshot.
func (h *history) namesAfter(ctx context.Context, last snapshotCopy, files []sighting, byLook map[fileLook][]sighting) map[string]string {
	candidates := map[string]sighting{}
	isAdded := map[fileLook]bool{}
	for _, file := range files {
		look := lookOf(file.Match)
		if isAdded[look] {
			continue
		}
		isAdded[look] = true
		for _, s := range byLook[look] {
			if s.snapshot.age < last.snapshot.age {
				candidates[s.Entry.Path] = s
			}
		}
	}
	later := h.snapshotsAfter(last)
	if len(candidates) == 0 || len(later) == 0 {
		return nil
	}
	keys := h.keysIn(ctx, last.holder, later[0], slices.Collect(maps.Keys(candidates)))
	isWanted := map[fileKey]bool{}
	for _, file := range files {
		isWanted[keyOf(file.Match)] = true
	}
	maps.DeleteFunc(keys, func(_ string, key fileKey) bool { return !isWanted[key] })
	byKey := map[fileKey]string{}
	for _, name := range h.deletedIn(ctx, last.holder, later[1:], slices.Sorted(maps.Keys(keys)), candidates) {
		byKey[keys[name]] = name
	}
	names := map[string]string{}
	for _, file := range files {
		if name, hasMoved := byKey[keyOf(file.Match)]; hasMoved {
			names[file.Entry.Path] = name
		}
	}
	return names
}

// snapshotsAfter returns the later snapshots of the same holder, oldest first.
func (h *history) snapshotsAfter(last snapshotCopy) (later []*snapshot) {
	for _, s := range slices.Backward(h.snapshots) {
		if s.age < last.snapshot.age && !s.isBatch && slices.Contains(s.holders, last.holder) {
			later = append(later, s)
		}
	}
	return later
}

// deletedIn returns the paths that are missing now, or that one of the snapshots lacks. newest has their last sightings.
// A path that never went missing was overwritten, so its former content is gone.
func (h *history) deletedIn(ctx context.Context, at *holder, snapshots []*snapshot, paths []string, newest map[string]sighting) []string {
	var deleted, pending []string
	for _, name := range paths {
		if newest[name].snapshot == h.snapshots[0] { // the present state
			pending = append(pending, name)
		} else {
			deleted = append(deleted, name)
		}
	}
	for _, s := range snapshots {
		if len(pending) == 0 {
			break
		}
		found := h.keysIn(ctx, at, s, pending)
		if found == nil {
			break
		}
		for _, name := range pending {
			if _, exists := found[name]; !exists {
				deleted = append(deleted, name)
			}
		}
		pending = slices.Sorted(maps.Keys(found))
	}
	return deleted
}

// followMoves replaces each destination that has moved again by the last one. Each step leads to a newer sighting, so it ends.
func followMoves(destinations map[string]string) {
	for from, to := range destinations {
		for destinations[to] != "" {
			to = destinations[to]
		}
		destinations[from] = to
	}
}
