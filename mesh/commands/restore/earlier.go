package restore

import (
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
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
