package restore

import (
	"path"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
	"btrmesh/state/task"
)

// History implements nesting.Library.
func (f *Finder) History(outer model.Snapshot, part model.Part) []model.Snapshot {
	if part.Elsewhere && f.IsOnHolder { // a failback would replace the part with a copy from before its exclusion
		return nil
	}
	name := path.Join(f.nameOf(outer), part.Path)
	return f.HistoryOf(part.Share, f.TasksWhere(func(t state.Task) bool { return t.ShareUUID == part.Share || t.Share == name }))
}

// nameOf returns the present name of the share that a snapshot belongs to.
func (f *Finder) nameOf(s model.Snapshot) string {
	if tasks := f.TasksOf(s); len(tasks) > 0 {
		return tasks[0].Share
	}
	for _, c := range f.copiesOf(s.Origin) {
		if c.Shelf != nil {
			return c.Shelf.ShareName()
		}
	}
	return ""
}

// Members implements nesting.Library.
func (f *Finder) Members(outer model.Snapshot) []nesting.Member {
	var names []string
	for _, t := range f.tasks {
		names = append(names, t.Share)
	}
	for _, s := range f.Shelves {
		names = append(names, s.ShareName())
	}
	paths := pathsIn(f.nameOf(outer), names...)
	var members []nesting.Member
	for _, t := range f.tasks {
		rel, isInside := paths[t.Share]
		if !isInside {
			continue
		}
		siblings := f.TasksWhere(func(other state.Task) bool { return other.ShareUUID == t.ShareUUID })
		history := func() []model.Snapshot { return f.HistoryOf(t.ShareUUID, siblings) }
		members = append(members, nesting.Member{Path: rel, Current: t.Phase != task.Archived, History: history})
	}
	for _, s := range f.Shelves {
		if slices.ContainsFunc(f.tasks, s.IsWrittenBy) {
			continue
		}
		rel, isInside := paths[s.ShareName()]
		if then, known := f.pathInSet(outer, s); known {
			rel = then
			isInside = true
		}
		if isInside {
			history := func() []model.Snapshot { return model.Merge(f.Records(s), f.HistoryOf(s.Copy.Share, nil)) }
			members = append(members, nesting.Member{Path: rel, Current: s.Task.Phase != task.Archived, History: history})
		}
	}
	return members
}

// pathInSet returns the place that the share of a replica had in a snapshot of the same set and time.
func (f *Finder) pathInSet(outer model.Snapshot, s *Shelf) (string, bool) {
	for _, c := range f.copiesOf(outer.Origin) {
		if c.Shelf == nil || s.Set.IsZero() || s.Set != c.Shelf.Set {
			continue
		}
		around := c.Shelf.Snapshots[slices.IndexFunc(c.Shelf.Snapshots, func(o places.Snapshot) bool { return o.Origin == outer.Origin })]
		for _, snap := range f.load(s) {
			if rel, isInside := pathsIn(around.SetPath, snap.SetPath)[snap.SetPath]; isInside && snap.Taken.Equal(outer.Taken) {
				return rel, true
			}
		}
	}
	return "", false
}

// pathsIn maps the names that are parts of outer to their paths in it. It omits those that a restore must not create.
func pathsIn(outer string, names ...string) map[string]string {
	paths := map[string]string{}
	share := sharetree.OfNames(names).At(outer)
	for _, part := range share.Parts() {
		if rel := share.PathTo(part); outer != "" && filepath.IsLocal(rel) && path.Clean(rel) == rel {
			paths[part.Name] = rel
		}
	}
	return paths
}

// TasksIn returns the tasks of a share and of its parts, outer ones first.
func (f *Finder) TasksIn(share string) []state.Task { return f.outline().At(share).All() }

func (f *Finder) outline() sharetree.PoolOutline[state.Task] {
	return sharetree.InPool(f.tasks, func(t state.Task) string { return t.Share })
}

// TasksOf returns the tasks whose history has a snapshot.
func (f *Finder) TasksOf(s model.Snapshot) []state.Task {
	bound := map[btrfs.UUID]bool{s.Share: true}
	for _, c := range f.copiesOf(s.Origin) {
		for _, t := range f.tasks {
			if (c.Shelf == nil && holds(t, c.source)) || (c.Shelf != nil && c.Shelf.isHistoryOf(t)) {
				bound[t.ShareUUID] = true
			}
		}
	}
	return f.TasksWhere(func(t state.Task) bool { return bound[t.ShareUUID] })
}

// TasksWhere returns the tasks of f that match.
func (f *Finder) TasksWhere(match func(state.Task) bool) []state.Task {
	return slices.DeleteFunc(slices.Clone(f.tasks), func(t state.Task) bool { return !match(t) })
}
