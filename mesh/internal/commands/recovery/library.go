package recovery

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/state"
	"btrmesh/state/task"
)

// History implements nesting.Library.
func (f *finder) History(outer model.Snapshot, part model.Part) []model.Snapshot {
	if part.Elsewhere && f.isOnHolder { // a failback would replace the part with a copy from before its exclusion
		return nil
	}
	name := path.Join(f.nameOf(outer), part.Path)
	return f.history(part.Share, f.tasksWhere(func(t state.Task) bool { return t.ShareUUID == part.Share || t.Share == name }))
}

// nameOf returns the present name of the share that a snapshot belongs to.
func (f *finder) nameOf(s model.Snapshot) string {
	if tasks := f.tasksOf(s); len(tasks) > 0 {
		return tasks[0].Share
	}
	for _, c := range f.copiesOf(s.Origin) {
		if c.shelf != nil {
			return c.shelf.ShareName()
		}
	}
	return ""
}

// Members implements nesting.Library.
func (f *finder) Members(outer model.Snapshot) []nesting.Member {
	name := f.nameOf(outer)
	var members []nesting.Member
	for _, t := range f.tasks {
		rel, isInside := inside(name, t.Share)
		if !isInside {
			continue
		}
		siblings := f.tasksWhere(func(other state.Task) bool { return other.ShareUUID == t.ShareUUID })
		history := func() []model.Snapshot { return f.history(t.ShareUUID, siblings) }
		members = append(members, nesting.Member{Path: rel, Current: t.Phase != task.Archived, History: history})
	}
	for _, s := range f.shelves {
		if slices.ContainsFunc(f.tasks, s.isWrittenBy) {
			continue
		}
		rel, isInside := inside(name, s.ShareName())
		if then, known := f.pathInSet(outer, s); known {
			rel = then
			isInside = true
		}
		if isInside {
			history := func() []model.Snapshot { return model.Merge(f.records(s), f.history(s.Copy.Share, nil)) }
			members = append(members, nesting.Member{Path: rel, Current: s.Task.Phase != task.Archived, History: history})
		}
	}
	return members
}

// pathInSet returns the place that the share of a replica had in a snapshot of the same set and time.
func (f *finder) pathInSet(outer model.Snapshot, s *shelf) (string, bool) {
	for _, c := range f.copiesOf(outer.Origin) {
		if c.shelf == nil || s.Set.IsZero() || s.Set != c.shelf.Set {
			continue
		}
		around := c.shelf.snapshots[slices.IndexFunc(c.shelf.snapshots, func(o places.Snapshot) bool { return o.Origin == outer.Origin })]
		for _, snap := range f.load(s) {
			if rel, isInside := inside(around.SetPath, snap.SetPath); isInside && snap.Taken.Equal(outer.Taken) {
				return rel, true
			}
		}
	}
	return "", false
}

// inside returns the path of the share name within the share outer.
func inside(outer, name string) (string, bool) {
	rel, isInside := strings.CutPrefix(name, outer+"/")
	return rel, isInside && outer != "" && filepath.IsLocal(rel) && path.Clean(rel) == rel
}

// tasksOf returns the tasks whose history has a snapshot.
func (f *finder) tasksOf(s model.Snapshot) []state.Task {
	bound := map[btrfs.UUID]bool{s.Share: true}
	for _, c := range f.copiesOf(s.Origin) {
		for _, t := range f.tasks {
			if (c.shelf == nil && holds(t, c.source)) || (c.shelf != nil && c.shelf.isHistoryOf(t)) {
				bound[t.ShareUUID] = true
			}
		}
	}
	return f.tasksWhere(func(t state.Task) bool { return bound[t.ShareUUID] })
}

func (f *finder) tasksWhere(match func(state.Task) bool) []state.Task {
	return slices.DeleteFunc(slices.Clone(f.tasks), func(t state.Task) bool { return !match(t) })
}
