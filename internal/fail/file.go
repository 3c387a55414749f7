package fail

import (
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// FileNotFound reports that none of the searched snapshots has a path.
func FileNotFound(path, share, name string) *problem.Error {
	return problem.Fail(problem.CodeFileNotFound, "path", path, "share", share, "name", name)
}

// FileNotInSnapshot reports that the chosen snapshot does not have a path.
func FileNotInSnapshot(path, snapshot string) *problem.Error {
	return problem.Fail(problem.CodeFileNotFound, "path", path, "snapshot", snapshot)
}

// FileExists reports that a restore would overwrite path.
func FileExists(path string) *problem.Error {
	return problem.Fail(problem.CodeFileExists, "path", path, "beside", path+".restored")
}

// NoReadableCopy reports why each copy of a path could not be read.
func NoReadableCopy(path string, reasons []phrase.Text) *problem.Error {
	return problem.Fail(problem.CodeFileUnreadable, "path", path, "reasons", reasons)
}

// BadDestination reports that a restore cannot write to path.
func BadDestination(path, reason string) *problem.Error {
	return problem.Fail(problem.CodeBadDestination, "path", path, "why", reason)
}

// OutsidePool reports that a client other than root tried to restore outside the pools.
func OutsidePool(path string) *problem.Error {
	return problem.Fail(problem.CodeNeedsRoot, "path", path)
}

// PathOutsideShares reports that a path belongs to none of the known shares and replicas.
func PathOutsideShares(path string, known []string) *problem.Error {
	return problem.Fail(problem.CodeShareNotFound, "outside", path, "known", known)
}

// NoSnapshotAt reports that no snapshot fits a name or time, and says which ones exist.
func NoSnapshotAt(text, known string) *problem.Error {
	return problem.Fail(problem.CodeSnapshotNotFound, "snapshot", text, "known", known)
}

// NotATime reports text that is neither the name of a snapshot nor a time.
func NotATime(text string, cause error) *problem.Error {
	e := NoSnapshotAt(text, cause.Error())
	e.Msg = phrase.Sprintf("cannot read the time %.80q.", text)
	return e
}

// NoSnapshotBefore reports that every snapshot is newer than the time given as text.
func NoSnapshotBefore(text string) *problem.Error {
	return problem.Errorf(problem.CodeSnapshotNotFound, "there is no snapshot from %s or earlier.", text)
}

// NoSnapshotsFound reports that the searched locations have no snapshot of a share.
func NoSnapshotsFound(share string) *problem.Error {
	return problem.Errorf(problem.CodeSnapshotNotFound, "no snapshots of %s were found.", share)
}

// NoSpaceToRestore reports that the disk or quota of dir filled up during the restore of path.
func NoSpaceToRestore(path, dir string) *problem.Error {
	return problem.Fail(problem.CodeNoSpace, "restoring", path, "dir", dir)
}

// DiskNeedsRoot reports that the user may not read a pool directly.
func DiskNeedsRoot(dir string) *problem.Error {
	return problem.Fail(problem.CodeNeedsRoot, "disk", dir)
}

// SearchIncomplete reports that places which may change a list of files were not searched.
func SearchIncomplete(places string) *problem.Error {
	return problem.Fail(problem.CodeSearchIncomplete, "places", places)
}
