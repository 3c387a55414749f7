package problem

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Codes of the errors about files and restores.
var (
	CodeFileNotFound = declare("file_not_found", ExitNotFound, "the searched snapshots do not have the path",
		says("{path} is not in snapshot "+phrase.Snapshot("{snapshot}")+".", hint.FileVersions.For("{path}")),
		says("{path} is in none of the snapshots that were searched.", hint.FileFind.For("{name}").With("--in", "{share}")))

	CodeSearchIncomplete = declare("search_incomplete", ExitFailure,
		"a list of files may lack entries from a place that was not searched",
		says("the answer may be incomplete, because {places} could not be searched.", hint.PoolList.Switch("--all")))

	CodeFileExists = declare("file_exists", ExitConflict, "the destination of a restore exists",
		says("{path} already exists. Nothing was changed.", hint.Again("--to", "{beside}"), hint.Again("--overwrite", "")))

	CodeJournalMismatch = declare("journal_mismatch", ExitConflict, "a database would get a journal from another time, or lack its own")

	CodeFileUnchanged = declare("file_unchanged", ExitConflict, "the live file equals its newest version, and an earlier one exists")

	CodeFileUnreadable = declare("file_unreadable", ExitFailure, "no copy of the file can be read",
		says("no copy of {path} can be read.\n{reasons}"))

	CodeBadDestination = declare("bad_destination", ExitConflict, "a restore cannot write to the destination",
		says("cannot restore to {path}: {why}."))

	CodeNeedsRoot = declare("needs_root", ExitNotAllowed,
		"only root may restore outside a pool, host in another's directory or read a disk directly",
		says("{path} is outside the pools, where only root may restore files."),
		says("only root can read {disk} without the daemon; run the command with sudo."))

	CodePartMissing = declare("part_missing", ExitFailure, "a restore found no copy of a nested subvolume")

	CodeSnapshotDamaged = declare("snapshot_damaged", ExitFailure, "a restore found no intact copy")

	CodeRestoreIncomplete = declare("restore_incomplete", ExitFailure, "a restore left out files, or could not search every place")
)
