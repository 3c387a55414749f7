package fail

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
)

// LeavesPartsEmpty is the fact about missing parts that does not hold for a change in place.
var LeavesPartsEmpty = "nothing was restored; " + allowingMissing + " restores the rest and leaves them empty"

// IfMissingAllowed begins a fact about a restore that accepts missing parts.
var IfMissingAllowed = phrase.Option("with --allow-missing", "if you allow missing parts")

var allowingMissing = phrase.Option("--allow-missing", "allowing missing parts")

// maxNamedFiles limits the files that one error names.
const maxNamedFiles = 2000

// PartsMissing reports that a restore cannot find the nested subvolumes at the given paths.
func PartsMissing(subject, snapshot string, paths []string) *problem.Error {
	e := problem.Errorf(problem.CodePartMissing, "no copy was found of %s in snapshot %s of %s.",
		quantity.Count(int64(len(paths)), "nested subvolume"), phrase.Snapshot(snapshot), subject)
	return naming(e, "missing", paths).Fact("%s", LeavesPartsEmpty)
}

// PartsUnverified reports that a verification found no replica of some nested subvolumes.
func PartsUnverified(replica, snapshot string, count int, paths string) *problem.Error {
	e := problem.Errorf(problem.CodePartMissing, "this appliance has no copy of %s in snapshot %s of %s: %s.",
		quantity.Count(int64(count), "nested subvolume"), phrase.Snapshot(snapshot), phrase.Replica(replica), paths)
	return e.Fact("%s checks only the rest", allowingMissing).Hint(hint.Status)
}

// PartReplaced reports that the replica of a nested subvolume has moved on to another subvolume, so the
// source has nothing to compare with.
func PartReplaced(replica, path, source, task string) *problem.Error {
	return problem.Errorf(problem.CodePartMissing, "%s was replaced after the newest snapshot of %s, so it cannot be tested.",
		path, phrase.Replica(replica)).
		Hint(hint.TaskRun.For(task).Switch("--wait").On(source))
}

// SnapshotDamaged reports that a restore found no intact copy. files may be empty.
func SnapshotDamaged(subject, snapshot string, files []string) *problem.Error {
	e := problem.Errorf(problem.CodeSnapshotDamaged, "no intact copy of %s in snapshot %s was found.", subject, phrase.Snapshot(snapshot))
	return naming(e, "damaged", files).Fact("nothing was restored; %s restores the readable files and lists the rest",
		phrase.Option("--skip-damaged", "skipping damaged files"))
}

// FilesSkipped reports a restore that left out damaged files, and a number of unnamed ones. With more, the result may contain others.
func FilesSkipped(restored string, files []string, unnamed int, more bool) *problem.Error {
	e := problem.Errorf(problem.CodeRestoreIncomplete, "%s was restored without %s.",
		restored, quantity.Count(int64(len(files)+unnamed), "damaged file"))
	if len(files)+unnamed == 0 {
		e = problem.Errorf(problem.CodeRestoreIncomplete, "%s was restored from a damaged snapshot.", restored)
	}
	e = naming(e, "skipped", files)
	if unnamed > 0 {
		e = e.Fact("and %d that the snapshot does not name", unnamed)
	}
	if more {
		e = e.Fact("verification found further differences, so the restored files may be damaged too")
	}
	return e
}

func naming(e *problem.Error, label string, paths []string) *problem.Error {
	for _, path := range paths[:min(len(paths), maxNamedFiles)] {
		e = e.Fact("%s: %s", label, path)
	}
	if len(paths) > maxNamedFiles {
		e = e.Fact("and %d more", len(paths)-maxNamedFiles)
	}
	return e
}

// PartsNotPlaced reports a restore that left out the nested subvolumes at whose paths its snapshot has other data.
func PartsNotPlaced(restored phrase.Text, paths []string) *problem.Error {
	e := problem.Errorf(problem.CodeRestoreIncomplete, "%s was restored without %s, because other data is in the way.",
		restored, quantity.Count(int64(len(paths)), "nested subvolume"))
	return naming(e, "left out", paths).Fact("each can be restored by itself under another name")
}
