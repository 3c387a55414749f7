package restore

import (
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/finding"
	"btrmesh/state"
)

// findingsOfEmpty names a part that gets no snapshot, and says where its files are. The result is never empty.
func (o *Order) findingsOfEmpty(c Choice, part nesting.Part) []finding.Notice {
	var notices []finding.Notice
	last, hasStopped := o.Finder.lastCopyOf(c, part)
	lacksCopy := part.Gap() == nesting.PartMissing || part.Gap() == nesting.PartElsewhere
	if !c.RestoresFolder(part.Path) && (lacksCopy || !hasStopped) {
		notices = append(notices, o.NoticeOfGap(c, part))
	}
	for _, folder := range c.FormerFolders {
		if folder.Part == part.Path {
			notices = append(notices, finding.Notice{Part: part.Path, Finding: finding.PartWasFolder{
				Files: folder.EarlierFiles, IsCertain: folder.IsCertain, IsRestored: folder.IsRestored,
			}})
		}
	}
	if hasStopped {
		notices = append(notices, finding.Notice{Part: part.Path, Finding: finding.NoLongerCopied{Last: last}})
	}
	return notices
}

// NoticeOfGap says why a part gets no snapshot. The layers in one directory share a notice.
func (o *Order) NoticeOfGap(c Choice, part nesting.Part) finding.Notice {
	switch {
	case part.Gap() != nesting.PartOfTool:
		return finding.Notice{Part: part.Path, Finding: finding.PartLeftEmpty{Gap: part.Gap(), Moved: o.nearestCopy(c, part)}}
	case path.Base(part.Path) == model.SnapperStore:
		return finding.Notice{Part: part.Path, Finding: finding.SnapperStoreEmpty{}}
	default:
		return finding.Notice{Part: PartName(path.Dir(part.Path)), Finding: finding.LayersLeftEmpty{}}
	}
}

// nearestCopy returns the restore of a part from its last snapshot before the chosen one, or else from its first. The
// result is zero if it has none.
func (o *Order) nearestCopy(c Choice, part nesting.Part) finding.EarlierFiles {
	outer, recorded, isListed := c.recordOf(part.Path)
	if !isListed || recorded.Share.IsZero() || !part.HasExactPath() {
		return finding.EarlierFiles{}
	}
	nearest, found := nesting.Nearest(o.Finder, outer.Snapshot, recorded)
	if !found {
		return finding.EarlierFiles{}
	}
	return o.earlierFiles(part.Path, nearest)
}

// lastCopyOf returns the copy that an excluded part has from before its exclusion, unless it is copied again.
func (f *Finder) lastCopyOf(c Choice, part nesting.Part) (finding.LastCopy, bool) {
	if part.State != nesting.Excluded || part.Gap() == nesting.PartOfTool {
		return finding.LastCopy{}, false
	}
	name := path.Join(f.nameOf(c.Root), part.Path)
	tasks := f.TasksWhere(func(t state.Task) bool { return t.ShareUUID == part.Share || t.Share == name })
	if slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Enabled }) {
		return finding.LastCopy{}, false
	}
	for _, t := range tasks {
		if len(f.HistoryOf(t.ShareUUID, f.SiblingsOf(t))) > 0 {
			return finding.LastCopy{Share: name, Task: t.Name}, true
		}
	}
	for _, at := range f.Shelves {
		// The newest record of the share is more recent than the holder's report of the task.
		isCopiedAgain := c.Named && at.Task.Phase.Runs()
		if at.Copy.Share == part.Share && !isCopiedAgain {
			return finding.LastCopy{Share: name, Holder: f.nameOfPeer(at.Copy.ID.Holder), Replica: at.Copy.Address}, true
		}
	}
	return finding.LastCopy{}, false
}
