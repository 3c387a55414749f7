package problem

import (
	"btrmesh/internal/hint"
)

// Codes of the errors about objects that do not exist.
var (
	CodeShareNotFound = declare("share_not_found", ExitNotFound, "the share does not exist",
		says("no share \"{share}\" on {appliance}. Did you mean {near}?\n{unread}", hint.ShareList),
		says("no share \"{share}\" on {appliance}.\n{unread}",
			hint.Restore.For("{restorable}").With("--as", "{share}"),
			hint.ShareList,
			hint.TaskDisable.For("{restorable}").Switch("--release").On("purpose").Intro("if it was deleted")),
		says("the share {namesake} is gone; a different subvolume now has its name.", hint.ShareList),
		says("{outside} is not in a share or replica.\ngive an absolute path or SHARE/PATH\nknown: {known}"))

	CodeApplianceNotFound = declare("appliance_not_found", ExitNotFound, "the appliance does not exist",
		says("{appliance} is not a known appliance.\nknown: {known}", hint.PairInvite))

	CodePoolNotFound = declare("pool_not_found", ExitNotFound, "the pool does not exist",
		says("{target} has no pool \"{pool}\".\n{pools}", hint.PoolList.With("--on", "{target}")),
		says("there is no pool \"{pool}\". Did you mean {near}?"),
		says("there is no pool \"{pool}\"."))

	CodePolicyNotFound = declare("policy_not_found", ExitNotFound, "no policy has that name",
		says("there is no policy \"{policy}\".", hint.PolicyList))

	CodeTaskNotFound = declare("task_not_found", ExitNotFound, "the task does not exist",
		says("\"{task}\" has only archived tasks, which need their own names: {archived}.", hint.TaskList.Switch("--archived")),
		says("there is no task \"{task}\". Did you mean {near}?", hint.TaskList),
		says("there is no task \"{task}\".", hint.TaskList))

	CodeReplicaNotFound = declare("replica_not_found", ExitNotFound, "the replica does not exist",
		says("there is no replica \"{replica}\". Did you mean {near}?", hint.ReceiveList),
		says("there is no replica \"{replica}\".", hint.ReceiveList))

	CodeSnapshotNotFound = declare("snapshot_not_found", ExitNotFound, "the snapshot does not exist",
		says("there is no snapshot \"{snapshot}\".\n{known}"),
		says("{task} has replicated nothing yet.", hint.TaskRun.For("{task}").Switch("--wait")))

	CodeInviteNotFound = declare("invite_not_found", ExitNotFound, "the invite does not exist",
		says("there is no open invite {invite}.", hint.PairList))

	CodeChannelNotFound = declare("channel_not_found", ExitNotFound, "no alert channel has that name",
		says("no alert channel has that name.", hint.AlertList))

	CodeGatewayNotFound = declare("gateway_not_found", ExitNotFound, "no gateway, or no client of this one, has that name")

	CodeGuestNotFound = declare("guest_not_found", ExitNotFound, "no guest has that name",
		says("there is no guest called {guest}.", hint.GuestList))

	CodeVaultNotFound = declare("vault_not_found", ExitNotFound, "no vault has that name, or none is at that location",
		says("there is no vault called {vault}.", hint.VaultList))

	CodeRunNotFound = declare("run_not_found", ExitNotFound, "the run does not exist",
		says("{task} has no run {run}.", hint.TaskHistory.For("{task}")))
)
