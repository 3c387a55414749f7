package say

import (
	"fmt"
	"strings"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
)

// FileRestored states the outcome of a restore of files, without a final period.
func FileRestored(r fileapi.FileRestore) string {
	switch {
	case r.MayLackFiles && (r.Unchanged || (r.MissingOnly && r.MissingPaths == 0)):
		return "The places that are here have nothing to restore for " + r.To
	case r.Unchanged:
		return r.To + " is the same as its newest version, so there is nothing to restore"
	case r.MissingOnly && r.MissingPaths == 0 && r.SkippedMoved:
		return "Nothing was restored in " + r.To + ", because its missing files were only moved"
	case r.MissingOnly && r.MissingPaths == 0 && !r.SinceAt.IsZero():
		return "Nothing has gone missing in " + r.To + " since then"
	case r.MissingOnly && r.MissingPaths == 0:
		return "Nothing is missing in " + r.To
	case r.MissingOnly:
		return "Restored " + quantity.Count(r.MissingPaths, "missing path") + " in " + r.To
	}
	return "Restored " + r.To
}

// EarlierPaths counts the paths of a deleted folder that its last snapshot lacks.
func EarlierPaths(r fileapi.FileRestore) string {
	return quantity.Count(r.EarlierPaths, "path") + " from earlier snapshots, deleted before the folder itself"
}

// UndoRestore returns the command that reverses r, or the zero hint. A single file or folder that is new needs none.
func UndoRestore(r fileapi.FileRestore) hint.Hint {
	switch {
	case r.SavedSnapshot != "":
		return hint.Restore.For(r.To).With("--at", r.SavedSnapshot).Switch("--overwrite")
	case r.CanUndo && r.MissingOnly:
		return RemoveRestored(r.To)
	}
	return hint.Hint{}
}

// RemoveRestored returns the command that removes the entries that the last restore has created at or below a path.
func RemoveRestored(path string) hint.Hint { return hint.Restore.For(path).Switch("--undo") }

// RestoreUndone states the outcome of an undo, without a final period.
func RestoreUndone(r fileapi.UndoneRestore, isDry bool, format func(time.Time) string) string {
	restore := "the restore of " + format(r.RestoredAt)
	files := quantity.Count(r.RemovedFiles, "file") + " that " + restore + " added to " + r.Path
	switch {
	case r.RemovedFiles == 0:
		return "No unchanged file is left of " + restore + " in " + r.Path
	case isDry:
		return "Would remove " + files
	}
	return "Removed " + files
}

// FilesKept names the files that an undo leaves.
func FilesKept(r fileapi.UndoneRestore) string {
	return quantity.Count(r.KeptFiles, "file") + " changed since, in use or immutable: " + SomePaths(r.Kept, r.KeptFiles)
}

// SomePaths lists the first of count paths on one line.
func SomePaths(first []string, count int64) string {
	text := strings.Join(first, ", ")
	if more := count - int64(len(first)); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// PathsLeft names the paths that an overwrite has kept.
func PathsLeft(r fileapi.FileRestore) string {
	return quantity.Count(r.LeftPaths, "newer path") + ": " + SomePaths(r.Left, r.LeftPaths)
}

// PathsMoved introduces the list of Moves.
func PathsMoved(r fileapi.FileRestore) string {
	if r.SkippedMoved {
		return "Only moved, and therefore left out"
	}
	return "Of those, only moved"
}

// Moves says where the first moved paths have gone.
func Moves(r fileapi.FileRestore) (moves []string) {
	for _, m := range r.Moved {
		moves = append(moves, m.Path+" to "+m.MovedTo)
	}
	return moves
}

// RemoveLeft returns the hint that removes those paths. r.CanRollBack must be set.
func RemoveLeft(r fileapi.FileRestore) hint.Hint {
	return step.RollBack(r.To, r.Snapshot).Intro("for exactly that state")
}

// Deleted says when a group of paths was deleted.
func Deleted(d fileapi.Deletion, format func(time.Time) string) string {
	if d.GoneAt.IsZero() {
		return "Deleted after " + format(d.LastSeenAt)
	}
	return "Deleted between " + format(d.LastSeenAt) + " and " + format(d.GoneAt)
}
