package restore

import (
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/state"
)

// findingsOfEmpty names a part that gets no snapshot, and says where its files are. The result is never empty.
func (o *Order) findingsOfEmpty(c Choice, part nesting.Part) []Notice {
	var notices []Notice
	last, hasStopped := o.Finder.lastCopyOf(c, part)
	lacksCopy := part.Gap() == nesting.PartMissing || part.Gap() == nesting.PartElsewhere
	if !c.RestoresFolder(part.Path) && (lacksCopy || !hasStopped) {
		notices = append(notices, o.NoticeOfGap(c, part))
	}
	for _, folder := range c.FormerFolders {
		if folder.Part == part.Path {
			notices = append(notices, Notice{Kind: PartWasFolder, Part: part.Path, Folder: folder})
		}
	}
	if hasStopped {
		notices = append(notices, Notice{Kind: NoLongerCopied, Part: part.Path, Last: last})
	}
	return notices
}

// NoticeOfGap says why a part gets no snapshot. The layers in one directory share a notice.
func (o *Order) NoticeOfGap(c Choice, part nesting.Part) Notice {
	switch {
	case part.Gap() != nesting.PartOfTool:
		return Notice{Kind: PartLeftEmpty, Part: part.Path, Gap: part.Gap(), Moved: o.nearestCopy(c, part)}
	case path.Base(part.Path) == model.SnapperStore:
		return Notice{Kind: SnapperStoreEmpty, Part: part.Path}
	default:
		return Notice{Kind: LayersLeftEmpty, Part: PartName(path.Dir(part.Path))}
	}
}

// nearestCopy returns the restore of a part from its last snapshot before the chosen one, or else from its first. The
// result is zero if it has none.
func (o *Order) nearestCopy(c Choice, part nesting.Part) EarlierFiles {
	outer, recorded, isListed := c.recordOf(part.Path)
	if !isListed || recorded.Share.IsZero() || !part.HasExactPath() {
		return EarlierFiles{}
	}
	nearest, found := nesting.Nearest(o.Finder, outer.Snapshot, recorded)
	if !found {
		return EarlierFiles{}
	}
	return o.earlierFiles(part.Path, nearest)
}

// lastCopyOf returns the copy that an excluded part has from before its exclusion, unless it is copied again.
func (f *Finder) lastCopyOf(c Choice, part nesting.Part) (LastCopy, bool) {
	if part.State != nesting.Excluded || part.Gap() == nesting.PartOfTool {
		return LastCopy{}, false
	}
	name := path.Join(f.nameOf(c.Root), part.Path)
	tasks := f.TasksWhere(func(t state.Task) bool { return t.ShareUUID == part.Share || t.Share == name })
	if slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Enabled }) {
		return LastCopy{}, false
	}
	for _, t := range tasks {
		if len(f.HistoryOf(t.ShareUUID, f.SiblingsOf(t))) > 0 {
			return LastCopy{Share: name, Task: t.Name}, true
		}
	}
	for _, at := range f.Shelves {
		// The newest record of the share is more recent than the holder's report of the task.
		isCopiedAgain := c.Named && at.Task.Phase.Runs()
		if at.Copy.Share == part.Share && !isCopiedAgain {
			return LastCopy{Share: name, Holder: f.nameOfPeer(at.Copy.ID.Holder), Replica: at.Copy.Address}, true
		}
	}
	return LastCopy{}, false
}
