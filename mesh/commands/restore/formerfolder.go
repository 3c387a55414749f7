package restore

import (
	"context"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// FormerFolder locates the files that a part without a copy had before it became a subvolume.
type FormerFolder struct {
	finding.EarlierFiles
	Part       string // relative to the restored share
	IsCertain  bool   // "share convert" made the part; any other may have started empty
	IsRestored bool   // the order puts the folder in the place of the part

	outer     string // the path of the subvolume that had the folder
	dir       string // the path of the folder in source, a snapshot of that subvolume
	wasCopied bool   // the part has a copy, which the order cannot use
}

// formerFolders returns an entry for each part of c that stays empty, and that an earlier snapshot may have as a folder.
func (o *Order) formerFolders(c Choice) (folders []FormerFolder) {
	for _, part := range c.Parts {
		if part.State == nesting.Found || !part.Record.IsWanted() || !part.HasExactPath() {
			continue
		}
		if folder, found := o.findFolder(c, part.Path); found {
			folder.wasCopied = o.Finder.wasCopied(part.Share)
			folders = append(folders, folder)
		}
	}
	return folders
}

// findFolder follows the part at a path back to the last snapshot from before it was a subvolume. That snapshot is of a
// share further out if the one around the part was a folder too.
func (o *Order) findFolder(c Choice, at string) (FormerFolder, bool) {
	folder := FormerFolder{Part: at, IsCertain: true, outer: at}
	for {
		outer, part, found := c.recordOf(folder.outer)
		if !found {
			return FormerFolder{}, false
		}
		history := o.historyUpTo(outer)
		last, dir := model.LastAsFolder(history, part)
		_, isRecorded := outer.Snapshot.Provenance.ConversionTo(part.Share)
		folder.IsCertain = folder.IsCertain && isRecorded
		folder.outer = outer.Path
		folder.dir = path.Join(dir, folder.dir)
		if last < 0 {
			continue
		}
		formerPath := path.Join(folder.outer, folder.dir)
		folder.EarlierFiles = o.earlierFiles(formerPath, history[last])
		if formerPath != at && o.Purpose != ForTest {
			folder.To = path.Join(o.Pool.Path, o.As, at)
		}
		return folder, true
	}
}

// wasCopied reports whether a task or a report knows of a copy of a subvolume.
func (f *Finder) wasCopied(share btrfs.UUID) bool {
	hasSent := func(t state.Task) bool { return t.ShareUUID == share && !t.LocalOnly && !t.Base.IsZero() }
	hasSnapshot := func(c inventory.Copy) bool { return !c.Snapshot.IsZero() }
	return slices.ContainsFunc(f.tasks, hasSent) || slices.ContainsFunc(f.Reported().CopiesOf(share), hasSnapshot)
}

// withFolders decides which former folders o restores. The place of a part with a copy stays free for that.
func (o *Order) withFolders(ctx context.Context, c Choice) Choice {
	for i, folder := range c.FormerFolders {
		switch {
		case !o.RestoresFolders, folder.wasCopied:
		case o.hasDirectory(ctx, folder.Source, folder.dir):
			c.FormerFolders[i].IsRestored = true
		case folder.IsCertain: // the folder had another name then
			c.FormerFolders[i].EarlierFiles = o.earlierFiles(folder.outer, folder.Source)
		}
	}
	return c
}

// RestoresFolder reports whether a former folder takes the place of the part at a path.
func (c Choice) RestoresFolder(at string) bool {
	return slices.ContainsFunc(c.FormerFolders, func(folder FormerFolder) bool { return folder.Part == at && folder.IsRestored })
}

// HasFolder reports whether the result of c has an ordinary folder at a path. The placeholder of a part is none.
func (x Fetcher) HasFolder(ctx context.Context, c Choice, at string) bool {
	around := seq.Filter(c.Subvolumes(), func(p nesting.Part) bool { return nesting.Contains(p.Path, at) })
	inner := around[len(around)-1]
	if inner.Path == at {
		return c.RestoresFolder(at)
	}
	source := inner.Snapshot
	dir := strings.TrimPrefix(at, inner.Path+"/")
	for _, folder := range c.FormerFolders {
		if folder.Part == inner.Path && folder.IsRestored {
			source = folder.Source
			dir = path.Join(folder.dir, dir)
		}
	}
	isPlaceholder := slices.Contains(source.Provenance.PartPaths(), dir)
	return source.Provenance.ListsParts && !isPlaceholder && x.hasDirectory(ctx, source, dir)
}

func (x Fetcher) hasDirectory(ctx context.Context, s model.Snapshot, dir string) bool {
	d, release := x.openDirectory(ctx, x.Finder.copiesOf(s.Origin), x.Finder.nameOf(s), dir)
	defer release()
	return d.Exists(ctx)
}

// addFormerFolders fills the places of the parts that return as folders. The rest of the share matters more, so after a
// failure the result only names the command for those files.
func (a *Assembling) addFormerFolders(ctx context.Context) {
	for i, folder := range a.FormerFolders {
		if !folder.IsRestored {
			continue
		}
		if err := a.addFormerFolder(ctx, folder); err != nil {
			a.Log.Warn("former folder not restored", "share", a.Subject, "folder", folder.Part, "err", err)
			a.FormerFolders[i].IsRestored = false
		}
	}
}

func (a *Assembling) addFormerFolder(ctx context.Context, folder FormerFolder) error {
	a.Progress.Step("%s", path.Join(a.Subject, folder.Part))
	into, err := a.assembly.Open(folder.Part)
	if err != nil {
		return err
	}
	defer into.Close() //nolint:errcheck // opened for reading
	d, release := a.openDirectory(ctx, a.Finder.copiesOf(folder.Source.Origin), path.Join(a.Subject, folder.outer), folder.dir)
	defer release()
	skipped, err := d.Salvage(ctx, into)
	if err != nil {
		return err
	}
	a.Skipped.Add(skipped.Below(folder.outer))
	return nil
}

// LastBeforePart names the last snapshot of a share around that of t from before it had that part, or returns "".
func (f *Finder) LastBeforePart(t state.Task) string {
	outer := f.outline().At(t.Share).Parent()
	if outer == nil {
		return ""
	}
	if name := lastBeforePart(f.HistoryOf(outer.Items[0].ShareUUID, outer.Items), t); name != "" {
		return name
	}
	return f.LastBeforePart(outer.Items[0])
}

func lastBeforePart(history []model.Snapshot, t state.Task) string {
	listsPart := func(s model.Snapshot) bool {
		_, isListed := s.Provenance.PartFor(t.ShareUUID)
		return isListed
	}
	if first := slices.IndexFunc(history, listsPart); first >= 0 { // those after a recovery have an empty directory
		history = history[:first+1]
	} else { // retention may have left only snapshots from after the deletion of the part
		history = seq.Filter(history, func(s model.Snapshot) bool {
			return s.Share == t.AddedInside && s.Provenance.Sequence < t.AddedGeneration
		})
	}
	if last := model.LastBeforeMissing(history, model.Part{Share: t.ShareUUID}, hasNoPart); last >= 0 {
		return history[last].Name
	}
	return ""
}

// chooseBeforePart answers a rollback that asks a part for a time before it was a subvolume. It chooses the folder in the
// snapshot of the share around it. For any other order, it returns notFound.
func (o *Order) chooseBeforePart(notFound error) (Choice, error) {
	part := o.Finder.outline().At(o.Task.Share)
	outer := part.Parent()
	if outer == nil || o.Purpose != ForRollback || o.Snapshot.IsNewest() {
		return Choice{}, notFound
	}
	around := o.OrderOfTask(outer.Items[0], o.Request)
	around.Purpose = ForRollback
	c, err := around.chooseAmongKnown()
	dir := outer.PathTo(part)
	isIt := func(p nesting.Part) bool { return p.Share == o.Task.ShareUUID || nesting.Contains(p.Path, dir) }
	if err != nil || !c.Root.Provenance.ListsParts || slices.ContainsFunc(c.Parts, isIt) {
		return Choice{}, notFound
	}
	if o.Folder != "" {
		return Choice{}, problem.Errorf(problem.CodeSnapshotNotFound, "snapshot %s is from before %s was a subvolume.",
			phrase.Snapshot(c.Root.Name), part.Name).
			Fact("a restore brings back the files of a folder in it and keeps new ones; a rollback of %s also removes those", part.Name).
			Hint(hint.Restore.For(path.Join(part.Name, o.Folder)).With("--at", c.Root.Name).Switch("--overwrite"))
	}
	folder := Choice{Root: c.Root, Dir: path.Join(c.Dir, dir), Named: true}
	for _, p := range c.Parts {
		if rel, isInside := strings.CutPrefix(p.Path, dir+"/"); isInside {
			p.Path = rel
			p.Outer = "" // the paths of the records are those of the enclosing share
			folder.Parts = append(folder.Parts, p)
		}
	}
	return folder, nil
}

func hasNoPart(model.Part) bool { return false }
