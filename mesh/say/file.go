package say

import (
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
)

// FileRestored states the outcome of a restore of files, without a final period.
func FileRestored(r control.FileRestore) string {
	switch {
	case r.Unchanged:
		return r.To + " is the same as its newest version, so there is nothing to restore"
	case r.MissingOnly && r.MissingPaths == 0:
		return "Nothing is missing in " + r.To
	case r.MissingOnly:
		return "Restored " + control.Count(r.MissingPaths, "missing path") + " in " + r.To
	}
	return "Restored " + r.To
}

// UndoRestore returns the command that reverses r, which must have a SavedSnapshot.
func UndoRestore(r control.FileRestore) string {
	if r.MissingOnly {
		return shell.Command("sudo btrmesh rollback %s --to %s  # returns the whole share", r.SavedShare, r.SavedSnapshot)
	}
	return shell.Command("sudo btrmesh restore %s --at %s --overwrite", r.To, r.SavedSnapshot)
}
