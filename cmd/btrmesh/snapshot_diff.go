package main

import (
	"slices"

	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
)

func snapshotDiffLeaf() leaf {
	return leaf{
		name: "diff", args: []string{"SHARE", "A", "[B]"}, long: true, run: runSnapshotDiff, from: true,
		help: commandDoc{
			summary:  "List the paths that were added, modified or deleted",
			details:  "A and B are times. B defaults to the live share, or on a target to the newest snapshot. " + timeSyntax,
			examples: []string{"sudo btrmesh snapshot diff photos yesterday"},
		},
	}
}

func runSnapshotDiff(s *session) error {
	req := fileapi.DiffSnapshots{
		Path: apiPath(s.arg(0)), Cwd: s.workingDir(), From: s.arg(1), To: s.arg(2), Limit: fileapi.MaxFilePage,
	}
	a, err := allPages(func(previous fileapi.SnapshotDiff) (control.Answer[fileapi.SnapshotDiff], error) {
		if previous.Next != "" { // keep to the same snapshots, even if newer ones have appeared
			req.After, req.From = previous.Next, previous.From.Snapshot
		}
		if previous.To != nil {
			req.To = previous.To.Snapshot
		}
		return callOrBrowse(s, control.RouteSnapshotDiff, (*browse.Browser).Diff, req)
	}, appendChanges)
	if err != nil {
		return err
	}
	to := "the live share"
	if a.Value.To != nil {
		to = s.snapshotLabel(*a.Value.To)
	}
	if a.Value.To != nil && s.arg(2) == "" {
		to += ", because the live share is not here"
	}
	t := newTable([]string{"CHANGE", "PATH", ">SIZE"}, a.Value.Changes, func(c fileapi.FileChange) row {
		return row{cells: []cell{textCell(c.Change), fileCell(c.Path, c.File), s.fileSize(c.File)}}
	})
	return s.listFiles(a.Head, a.Raw, t, "No differences.", "Comparing "+s.snapshotLabel(a.Value.From)+" with "+to+".")
}

func appendChanges(previous, next fileapi.SnapshotDiff) (fileapi.SnapshotDiff, bool) {
	next.Changes = slices.Insert(next.Changes, 0, previous.Changes...)
	return next, next.Next != ""
}
