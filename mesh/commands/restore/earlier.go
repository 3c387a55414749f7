package restore

import (
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/finding"
)

// earlierFiles returns the restore of a path of the share from s.
func (o *Order) earlierFiles(at string, s model.Snapshot) finding.EarlierFiles {
	files := finding.EarlierFiles{From: path.Join(o.Subject, at), Snapshot: s.Name, Source: s}
	switch {
	case o.Purpose == ForRecovery:
		files.From = path.Join(o.As, at)
	case o.As != o.Subject && o.Purpose != ForTest:
		files.To = path.Join(o.Pool.Path, o.As, at)
	}
	return files
}

// historyUpTo returns the history of a subvolume, ending with its chosen snapshot.
func (o *Order) historyUpTo(outer nesting.Part) []model.Snapshot {
	history := o.history()
	if outer.Path != "." {
		history = o.Finder.HistoryOf(outer.Snapshot.Share, o.Finder.TasksOf(outer.Snapshot))
	}
	chosen := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Origin == outer.Snapshot.Origin })
	return history[:chosen+1]
}

// recordOf returns the subvolume whose snapshot lists the part at a path, and the entry in that list.
func (c Choice) recordOf(at string) (outer nesting.Part, recorded model.Part, found bool) {
	part, _ := c.At(at)
	outer, found = c.At(part.Outer)
	return outer, part.Record, found
}

// movedFiles locates the files that moved between a part and the subvolume around it, if c has them from different times.
// They have left the newer one, and have not reached the older one. They look like deleted files, so the owner decides.
// The result is zero if no earlier snapshot has them.
func (o *Order) movedFiles(c Choice, part nesting.Part) finding.EarlierFiles {
	if c.Named || o.Purpose == ForTest {
		return finding.EarlierFiles{}
	}
	if outer, recorded, found := c.recordOf(part.Path); found && !recorded.IsKeptIn(part.Snapshot) {
		return o.beforeDrift(outer, recorded)
	}
	return finding.EarlierFiles{}
}

// beforeDrift returns the newer of outer and its part, as it was when both were last copied together.
func (o *Order) beforeDrift(outer nesting.Part, recorded model.Part) finding.EarlierFiles {
	history := seq.Filter(o.Finder.History(outer.Snapshot, recorded), model.Snapshot.IsIntact)
	indexOf := func(p model.Part) int { return slices.IndexFunc(history, p.IsReachedBy) }
	if i := indexOf(recorded); i >= 0 {
		return o.earlierFiles(path.Join(outer.Path, recorded.Path), history[i])
	}
	around := o.historyUpTo(outer)
	if last := model.LastBeforeMissing(around, recorded, func(p model.Part) bool { return indexOf(p) >= 0 }); last >= 0 {
		return o.earlierFiles(outer.Path, around[last])
	}
	return finding.EarlierFiles{}
}
