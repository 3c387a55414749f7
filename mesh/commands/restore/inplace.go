package restore

import (
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
)

// IsInFolder reports whether a path of a share lies in a folder. "" stands for the whole share.
func IsInFolder(folder, name string) bool { return folder == "" || nesting.Contains(folder, name) }

// limitToFolder removes the parts outside the folder of o from a choice, so that they need no copy.
func (o *Order) limitToFolder(c Choice) (Choice, error) {
	for _, part := range c.Parts {
		if part.Tentative || !nesting.Contains(part.Path, o.Folder) {
			continue
		}
		name := path.Join(o.As, part.Path)
		e := problem.Usage("%s was a subvolume at the time of snapshot %s, so it can only return as a whole.", name, phrase.Snapshot(c.Root.Name))
		if part.State == nesting.Found {
			e = e.Hint(step.RollBack(name, part.Snapshot.Name))
		}
		return Choice{}, e
	}
	c.Parts = seq.Filter(c.Parts, func(part nesting.Part) bool { return IsInFolder(o.Folder, part.Path) })
	return c, nil
}

// placeholdersIn returns the paths at which a stand-in's snapshot has a placeholder, because this appliance excludes
// the nested subvolume from the copies there. Like the failback, a rollback leaves those subvolumes as they are.
func (o *Order) placeholdersIn(root model.Snapshot) []string {
	if o.Purpose != ForRollback || root.Share == o.Task.ShareUUID || !DescendsFrom(root, o.Task.ShareUUID) {
		return nil
	}
	var paths []string
	share := o.Finder.outline().At(o.Task.Share)
	dirs := map[string]string{} // by the name of the part
	for _, part := range share.Parts() {
		dirs[part.Name] = share.PathTo(part)
	}
	for _, t := range o.Finder.tasks {
		isFromTarget := func(c StoredCopy) bool { return c.Shelf != nil && c.Shelf.Copy.ID.Source == t.Target }
		dir, isNested := dirs[t.Share]
		if !isNested {
			dir = "."
		}
		isInShare := isNested || t.ShareUUID == o.Task.ShareUUID
		taken := o.Finder.TakenOf(t.ShareUUID)
		if !isInShare || len(taken) == 0 || !slices.ContainsFunc(o.Finder.copiesOf(root.Origin), isFromTarget) {
			continue
		}
		sent := taken[len(taken)-1].Provenance.At(model.Place{Appliance: t.Target.String(), Pool: t.TargetPool})
		for _, at := range sent.UnwantedPaths() {
			paths = append(paths, path.Join(dir, at))
		}
	}
	return paths
}
