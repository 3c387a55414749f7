package fail

import (
	"fmt"

	"btrmesh/mesh/core/control"
)

// FileNotFound reports that none of the searched snapshots has a path.
func FileNotFound(path, share, name string) *control.Error {
	return control.Fail(control.CodeFileNotFound, "path", path, "share", share, "name", name)
}

// FileNotInSnapshot reports that the chosen snapshot does not have a path.
func FileNotInSnapshot(path, snapshot string) *control.Error {
	return control.Fail(control.CodeFileNotFound, "path", path, "snapshot", snapshot)
}

// FileExists reports that a restore would overwrite path.
func FileExists(path string) *control.Error {
	return control.Fail(control.CodeFileExists, "path", path, "beside", path+".restored")
}

// FolderExists is like FileExists for a directory. restoreMissing is the command that restores only its missing files.
func FolderExists(path, restoreMissing string) *control.Error {
	e := FileExists(path)
	e.Hints = append([]string{restoreMissing + "  # only the missing files"}, e.Hints...)
	return e
}

// NoReadableCopy reports why each copy of a path could not be read.
func NoReadableCopy(path string, reasons []string) *control.Error {
	return control.Fail(control.CodeFileUnreadable, "path", path, "reasons", reasons)
}

// BadDestination reports that a restore cannot write to path.
func BadDestination(path, reason string) *control.Error {
	return control.Fail(control.CodeBadDestination, "path", path, "why", reason)
}

// OutsidePool reports that a client other than root tried to restore outside the pools.
func OutsidePool(path string) *control.Error {
	return control.Fail(control.CodeNeedsRoot, "path", path)
}

// PathOutsideShares reports that a path belongs to none of the known shares and replicas.
func PathOutsideShares(path string, known []string) *control.Error {
	return control.Fail(control.CodeShareNotFound, "outside", path, "known", known)
}

// NoSnapshotAt reports that no snapshot fits a name or time, and says which ones exist.
func NoSnapshotAt(text, known string) *control.Error {
	return control.Fail(control.CodeSnapshotNotFound, "snapshot", text, "known", known)
}

// NotATime reports text that is neither the name of a snapshot nor a time.
func NotATime(text string, cause error) *control.Error {
	e := NoSnapshotAt(text, cause.Error())
	e.Msg = fmt.Sprintf("cannot read the time %.80q.", text)
	return e
}

// NoSnapshotBefore reports that every snapshot is newer than the time given as text.
func NoSnapshotBefore(text string) *control.Error {
	return control.Errorf(control.CodeSnapshotNotFound, "there is no snapshot from %s or earlier.", text)
}

// NoSnapshotsFound reports that the searched locations have no snapshot of a share.
func NoSnapshotsFound(share string) *control.Error {
	return control.Errorf(control.CodeSnapshotNotFound, "no snapshots of %s were found.", share)
}

// NoSpaceToRestore reports that the disk or quota of dir filled up during the restore of path.
func NoSpaceToRestore(path, dir string) *control.Error {
	return control.Fail(control.CodeNoSpace, "restoring", path, "dir", dir)
}

// DiskNeedsRoot reports that the user may not read a pool directly.
func DiskNeedsRoot(dir string) *control.Error {
	return control.Fail(control.CodeNeedsRoot, "disk", dir)
}

// SearchIncomplete reports that places which may change a list of files were not searched.
func SearchIncomplete(places string) *control.Error {
	return control.Fail(control.CodeSearchIncomplete, "places", places)
}
