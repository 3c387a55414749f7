package restore

import (
	"path"
	"slices"

	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// FormerFolder locates the files that a part without a copy had before it became a subvolume.
type FormerFolder struct {
	Part      string // relative to the restored share
	Snapshot  string // the last one without the part
	IsCertain bool   // "share convert" made the part; any other may have started empty

	// The operands of "btrmesh restore". To is empty for the original place.
	From, To string
}

// formerFolders returns an entry for each part of c that stays empty, and that an earlier snapshot may have as a folder.
func (o *Order) formerFolders(c Choice) (folders []FormerFolder) {
	for _, outer := range c.subvolumes() {
		for _, part := range outer.Snapshot.Provenance.Parts {
			at := path.Join(outer.Path, part.Path)
			staysEmpty := func(p nesting.Part) bool { return p.State != nesting.Found && p.Path == at && p.HasExactPath() }
			if !part.IsWanted() || !slices.ContainsFunc(c.Parts, staysEmpty) {
				continue
			}
			last, found := o.lastWithout(outer, part)
			if !found {
				continue
			}
			folder := FormerFolder{
				Part: at, Snapshot: last.Name, From: path.Join(o.Subject, at),
				IsCertain: slices.Contains(outer.Snapshot.Provenance.Converted, part.Path),
			}
			switch {
			case o.Purpose == ForRecovery:
				folder.From = path.Join(o.As, at)
			case o.As != o.Subject && o.Purpose != ForTest:
				folder.To = path.Join(o.Pool.Path, o.As, at)
			}
			folders = append(folders, folder)
		}
	}
	return folders
}

// lastWithout returns the last snapshot of outer from before it had a part.
func (o *Order) lastWithout(outer nesting.Part, part model.Part) (model.Snapshot, bool) {
	history := o.history()
	if outer.Path != "." {
		history = o.Finder.HistoryOf(outer.Snapshot.Share, o.Finder.TasksOf(outer.Snapshot))
	}
	chosen := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Origin == outer.Snapshot.Origin })
	last := model.LastBeforeMissing(history[:chosen+1], part, hasNoPart)
	if last < 0 {
		return model.Snapshot{}, false
	}
	return history[last], true
}

// LastBeforePart names the last snapshot of the share around that of t from before it had that part, or returns "".
func (f *Finder) LastBeforePart(t state.Task) string {
	outer := f.outline().At(t.Share).Parent()
	if outer == nil {
		return ""
	}
	return lastBeforePart(f.HistoryOf(outer.Items[0].ShareUUID, outer.Items), t)
}

func lastBeforePart(history []model.Snapshot, t state.Task) string {
	listsPart := func(s model.Snapshot) bool {
		return slices.ContainsFunc(s.Provenance.Parts, func(p model.Part) bool { return p.Share == t.ShareUUID })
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

// checkNotBeforePart fails if a rollback asks a part for a snapshot from before it was a subvolume.
func (o *Order) checkNotBeforePart() error {
	outer := o.Finder.outline().At(o.Task.Share).Parent()
	if outer == nil || o.Purpose != ForRollback {
		return nil
	}
	s, found := o.Snapshot.Find(o.Finder.HistoryOf(outer.Items[0].ShareUUID, outer.Items))
	isIt := func(p model.Part) bool {
		return p.Share == o.Task.ShareUUID || path.Join(outer.Name, p.Path) == o.Task.Share
	}
	if !found || !s.Provenance.ListsParts || slices.ContainsFunc(s.Provenance.Parts, isIt) {
		return nil
	}
	return control.Errorf(control.CodeSnapshotNotFound, "snapshot %s is from before %s was a subvolume.", s.Name, o.Task.Share).
		Fact("if it was a folder, a restore brings back its files and keeps new ones; a rollback of %s also removes those", outer.Name).
		Hint(shell.Command("sudo btrmesh restore %s --at %s --overwrite", path.Join(o.Task.Share, o.Folder), s.Name))
}

func hasNoPart(model.Part) bool { return false }
