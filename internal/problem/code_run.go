package problem

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Codes of the errors about failed runs.
var (
	CodeNotGranted = declare("not_granted", ExitNotAllowed, "the target has not granted access to the pool",
		says("{target} does not let {source} write the share {unlisted} into pool {pool}.",
			hint.PoolAllow.For("{pool}", "{source}").With("--add-share", "{unlisted}").On("{target}")),
		says("{target} does not let {source} write into pool {pool}.", hint.PoolAllow.For("{pool}", "{source}").On("{target}")))

	CodeQuotaExceeded = declare("quota_exceeded", ExitTransfer, "a grant's quota or a btrfs quota is used up",
		says("{source} has used {used} granted in "+phrase.Place("{target}", "{pool}")+"; this run needs ~{need}.",
			hint.PoolAllow.For("{pool}", "{source}").With("--quota", "{enough}").On("{target}"),
			cut("0"), cut("1"), cut("2"), thinTask, thinPolicy, askTask, askPolicy),
		says("a btrfs quota in pool {full} on {source} is used up: there is no room for a snapshot of {share}.", hint.Space),
		says(phrase.Place("{target}", "{pool}")+": {why}.", hint.PoolList.With("--on", "{target}")))

	CodePoolInUse = declare("pool_in_use", ExitConflict, "an operation needs the snapshots that a purge would delete")

	CodeNoSpace = declare("no_space", ExitTransfer, "the source or target pool is full",
		says("vault {vault} is full: the first copy of {first_copy} does not fit. Give it more room, or leave out some shares.",
			cut("0"), cut("1"), cut("2"), thinTask, thinPolicy, askTask, askPolicy,
			hint.VaultList,
			hint.Space.AsRoot().For("{first_copy}")),
		says("vault {vault} is full.", cut("0"), cut("1"), cut("2"), thinTask, thinPolicy, askTask, askPolicy, hint.VaultList,
			hint.Space.With("--vault", "{vault}").Intro("to see what uses its room"),
			hint.Protect.WithBlank("--to", "MOUNTPOINT").Intro("to copy to a larger disk too")),
		says("there is not enough space to restore {restoring}.", hint.Space, hint.Shell("df -h %s", "{dir}")),
		says(phrase.Place("{target}", "{pool}")+" has {free} free, the run needs ~{need} and the reserve is {reserve}. Nothing was sent. The "+
			"first copy of {first_copy} does not fit.\n"+
			"replicas use {replicas}, including {own} from {source}; the rest is local data of {target}",
			cut("0"), cut("1"), cut("2"), thinTask, thinPolicy, askTask, askPolicy,
			hint.Space.On("{target}"),
			hint.Space.AsRoot().For("{first_copy}").On("{source}")),
		says(phrase.Place("{target}", "{pool}")+": {why}. The first copy of {first_copy} does not fit.\n"+
			"replicas use {replicas}, including {own} from {source}; the rest is local data of {target}",
			cut("0"), cut("1"), cut("2"), thinTask, thinPolicy, askTask, askPolicy,
			hint.Space.On("{target}"),
			hint.Space.AsRoot().For("{first_copy}").On("{source}")),
		says(phrase.Place("{target}", "{pool}")+" has {free} free, the run needs ~{need} and the reserve is {reserve}. Nothing was sent.\n"+
			"replicas use {replicas}, including {own} from {source}; the rest is local data of {target}",
			cut("0"), cut("1"), cut("2"), thinTask, thinPolicy, askTask, askPolicy,
			hint.Space.On("{target}")),
		says("pool {full} on {source} is full: there is no room for a snapshot of {share}.", hint.Space),
		says(phrase.Place("{target}", "{pool}")+": {why}.\nreplicas use {replicas}, including {own} from {source}; the rest is local data of {target}",
			cut("0"), cut("1"), cut("2"), thinTask, thinPolicy, askTask, askPolicy,
			hint.Space.On("{target}")))

	CodeNoCommonSnapshot = declare("no_common_snapshot", ExitTransfer, "an incremental transfer is impossible",
		says("{replaced} is a new subvolume, unrelated to the share that {task} replicated. The replica was not changed.",
			hint.Restore.For("{task}").With("--as", "{replaced}-restored"),
			hint.Shell("sudo mv -T %s %s && sudo mv -T %s %s", "{path}", "{path}-new", "{path}-restored", "{path}").
				Intro("then put the restored share in place"),
			hint.TaskRun.For("{task}").Switch("--full").Intro("or replicate the new share instead")),
		says("{task} has no snapshot in common with {target} any more; a full send of ~{need} is needed.",
			hint.TaskRun.For("{task}").Switch("--full")))

	CodeRunFailed = declare("run_failed", ExitTransfer, "the run failed for another reason",
		says("the file {unreadable} in {share} cannot be read (input/output error); restore or delete it.",
			hint.FileVersions.For("{path}"),
			hint.Restore.For("{path}").With("--at", "{snapshot}").Switch("--overwrite").Switch("--force")),
		says("a file in {unreadable_in} cannot be read (input/output error); restore or delete it.",
			hint.TaskShow.AsRoot().For("{task}").Remark("names the file")),
		says("{task} run {run} failed: {why}.", hint.TaskHistory.For("{task}")))

	CodeSyncIncomplete = declare("sync_incomplete", ExitTransfer, "a sync left a copy out of date")

	CodeRunCancelled = declare("run_cancelled", ExitTransfer, "the run was cancelled",
		says("{task} run {run} was cancelled.", hint.TaskRun.For("{task}").Switch("--wait")))

	CodeRunPaused = declare("run_paused", ExitTransfer, "the run stopped at a checkpoint and will resume",
		says("{task} run {run} is paused at a checkpoint {until}.", hint.TaskEdit.For("{task}").With("--window", "off")))

	CodeSwapFile = declare("swap_file", ExitFailure, "an active swap file prevents snapshots",
		says("{share} holds an active swap file, so it cannot be snapshotted.", hint.Shell("sudo swapoff FILE")))

	CodePathTooLong = declare("path_too_long", ExitFailure, "the share has a path longer than 4095 bytes",
		says("{share} holds a path of more than 4095 bytes, which btrfs cannot send: {why}.\n"+
			"run this command in the share to list such paths, then shorten them",
			hint.Shell("find . | LC_ALL=C awk 'length > 4097'")))

	CodeBadWindow = declare("bad_window", ExitUsage, "the time window cannot be parsed",
		says("cannot read "+phrase.Option("--window", "the time window")+" \"{window}\": {why}.\n"+
			"give a local time range (22:00-06:00), optionally with a limit for other times (22:00-06:00,outside=2M), or off"))

	CodeBadRate = declare("bad_rate", ExitUsage, "the bandwidth limit is invalid",
		says("cannot read {what} \"{text}\".\n"+
			"give bytes per second on the wire, at least 1K: 500K, 5M (powers of 1024), 5MB (powers of 1000), or off"))

	CodeBadLanes = declare("bad_lanes", ExitUsage, "the transport is not auto, quic or tcp",
		says("lanes must be auto, quic or tcp, not \"{lanes}\"."))
)

// These hints have their arguments only if thinning is measured to make room, or if the place could not measure that.
var (
	thinTask   = thin(hint.TaskEdit.For("{stopping_task}"))
	thinPolicy = thin(hint.PolicyEdit.For("{stopping_policy}"))
	askTask    = askAboutThinning(hint.TaskEdit.For("{unmeasured_task}"))
	askPolicy  = askAboutThinning(hint.PolicyEdit.For("{unmeasured_policy}"))
)

// cut returns one of the deletions that together make room, with the least loss.
func cut(n string) hint.Hint {
	deletion := hint.SnapshotDelete.For("{cut"+n+"}").With("--before", "{before"+n+"}").On("{holder}")
	if n == "0" {
		return deletion.Intro("to make room with the smallest loss")
	}
	return deletion.Intro("and")
}

func thin(edit hint.Hint) hint.Hint {
	return edit.With("--when-full", "thin").Intro("to stay current by deleting the oldest snapshots")
}

func askAboutThinning(edit hint.Hint) hint.Hint {
	return thin(edit).Switch("--dry-run").Intro("to ask whether deleting the oldest snapshots helps")
}
