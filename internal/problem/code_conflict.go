package problem

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/step"
)

// Codes of the errors about conflicts with the present state.
var (
	CodeNotASubvolume = declare("not_a_subvolume", ExitConflict, "the path is not a btrfs subvolume",
		says("{path} is a directory, not a btrfs subvolume, so it cannot be snapshotted.", hint.ShareConvert.For("{path}")),
		says("{part} is no longer a subvolume; the files now at its path belong to {outer}.",
			hint.TaskArchive.For("{address}").Intro("to accept that and keep its snapshots"),
			hint.Restore.For("{task}").With("--as", "{beside}").Intro("if files are missing")))

	CodeNotConvertible = declare("not_convertible", ExitConflict, "a folder has something that a subvolume cannot take over")

	CodeNotBtrfs = declare("not_btrfs", ExitConflict, "the path is not on btrfs",
		says("{path} is {type}; a pool must be a mounted btrfs file system.\nbtrfs mounts: {mounts}"))

	CodePoolAbsent = declare("pool_absent", ExitConflict, "the pool is not mounted or is unusable",
		says("pool {pool} is not mounted at {path} ({there}). Nothing was written.", hint.Shell("sudo mount %s", "{path}")),
		says("{from}: {why}.", hint.PoolList.With("--on", "{from}")),
		says("{why}."))

	CodeShareExists = declare("share_exists", ExitConflict, "the pool already has a share of that name",
		says("pool {pool} already has a share \"{share}\".",
			hint.Again("--as", "{free}"),
			hint.Shell("sudo mv -T %s %s", "{path}", "{aside}").Intro("to use that name, rename the existing share first")))

	CodeTaskExists = declare("task_exists", ExitConflict, "an equivalent task already exists",
		says("{share} already replicates to "+phrase.Place("{target}", "{pool}")+" (task {task}, disabled since {since}).",
			hint.TaskEnable.For("{task}")),
		says("{share} already replicates to "+phrase.Place("{target}", "{pool}")+" (task {task}).", hint.TaskList))

	CodePolicyExists = declare("policy_exists", ExitConflict, "a policy has that name",
		says("a policy called {policy} already exists.", hint.PolicyShow.For("{policy}")))

	CodeSnapshotProtected = declare("snapshot_protected", ExitConflict, "the snapshot is pinned, mounted or needed",
		says("the snapshot is protected."))

	CodeTaskDisabled = declare("task_disabled", ExitConflict, "the task is disabled",
		says("{task} was recovered from {untrusted}, which is not trusted with this appliance's files.",
			hint.ApplianceTrust.For("{untrusted}").Remark("its administrator can then read them")),
		says("{task} is disabled.", hint.TaskEnable.For("{task}")))

	CodeOperationRunning = declare("operation_running", ExitConflict, "a conflicting operation is in progress",
		says("{running} is still running.\nwait until it ends, or cancel it"))

	CodeNotRunning = declare("not_running", ExitConflict, "there is nothing to cancel",
		says("{task} is not running.", hint.TaskList))

	CodeServiceOff = declare("service_off", ExitConflict, "replication is turned off on the source or target",
		says("the replication service is off on {here}.", hint.ServiceOn),
		says("the replication service is off on {target}.", hint.ServiceOn.On("{target}")))

	CodeProtocolMismatch = declare("protocol_mismatch", ExitConflict, "the appliances run incompatible versions",
		says("{appliance} runs btrmesh {version}, which is too old: upgrade btrmesh on {appliance}.", hint.Version.Switch("--all")),
		says("{appliance} speaks protocol {theirs}, this daemon needs {ours}: upgrade btrmesh on {outdated}.",
			hint.Version.Switch("--all")),
		says("{appliance} speaks protocol {theirs}, this daemon needs {ours}.\nupgrade targets first"),
		says("{appliance} did not understand a request of protocol {ours}.", hint.Version.Switch("--all")))

	CodeReplicaModified = declare("replica_modified", ExitConflict, "the replica was made writable outside btrmesh",
		says(phrase.Replica("{replica}")+" on {target} was made writable by hand; it was left untouched.\n"+
			"a full transfer creates a new copy next to it",
			hint.Restore.For("{replica}").With("--as", "{flat_share}-kept").On("{target}"),
			hint.TaskRun.For("{task}").Switch("--full").On("{source}")))

	CodeReplicaPromoted = declare("replica_promoted", ExitConflict, "the replica was promoted to a share",
		says(phrase.Replica("{replica}")+" was promoted on {target} on {since}; runs from {source} are refused, and task {homeward} replicates it back.\n"+
			"to use the share on {source} again, hand it over and fail back",
			step.HandOver("{source}", "{share}").On("{target}"),
			step.FailBack("{target}", "{share}").On("{source}"),
			step.UndoFailover("{source}", "{share}").On("{target}").Intro("or, if it was only a test,")),
		says(phrase.Replica("{replica}")+" was promoted on {target} on {since}; runs from {source} are refused.\n"+
			"complete the failover to keep the changes made on {target}\n"+
			"to discard those changes and resume this task instead, delete the promoted share on {target}",
			step.FailOver("", "{replica}").On("{target}")),
		says(phrase.Replica("{replica}")+" was already promoted to share {share} on {since}.",
			step.FailOver("", "{replica}")))

	CodeReplicaNeeded = declare("replica_needed", ExitConflict, "the replica is still in use and cannot be deleted",
		says(phrase.Replica("{replica}")+" is kept up to date by {task} on {source}.", hint.TaskDisable.For("{task}").On("{source}")),
		says(phrase.Replica("{replica}")+" is forwarded to {onward} by {task}.", hint.TaskDisable.For("{task}")),
		says(phrase.Replica("{replica}")+" was promoted; without it, sending {promoted} back to {home} requires a full transfer.",
			step.FailOver("", "{replica}")),
		says("{silent} is unreachable and may still replicate to "+phrase.Replica("{replica}")+".",
			hint.ApplianceRemove.For("{silent}").Switch("--lost").AsLastResort()))

	CodeReplicaDamaged = declare("replica_damaged", ExitFailure, "verification found a difference",
		says(phrase.Replica("{replica}")+" differs from {source} in snapshot "+phrase.Snapshot("{snapshot}")+": {count}.\n{found}\n{fault}"),
		says("the newest snapshot of "+phrase.Replica("{replica}")+", {snapshot}, has changed since it was received: {why}."))

	CodeShareHandedOver = declare("share_handed_over", ExitConflict, "the share is read-only after a handover",
		says("{share} was handed over to {target} on {since} and is read-only here.",
			step.UndoHandover("{share}"),
			step.FailBack("{target}", "{share}").Intro("if it was taken over there and has been handed back")))

	CodeNotHandedOver = declare("not_handed_over", ExitConflict, "there is no handover to undo",
		says("the share of {task} was not handed over.", hint.TaskShow.For("{task}")))

	CodeShareInUse = declare("share_in_use", ExitConflict, "files that are open for writing block a handover",
		says("files of {share} are open for writing by {by}, so it cannot be handed over yet.\n"+
			"stop these programs and the handover continues automatically",
			step.UndoHandover("{share}")))

	CodeHookFailed = declare("hook_failed", ExitFailure, "a hook failed, so no snapshot was taken",
		says("{hook} failed: {why}. No snapshot was taken.\noutput: {said}"))
)
