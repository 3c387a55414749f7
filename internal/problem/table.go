package problem

import "btrmesh/internal/step"

// row is a message template for an error code. Its first line is the message, and each further line is a fact
// or a hint. {name} stands for an argument.
//
// A code may have several rows. The first whose message has all its arguments is used, and facts or hints with
// a missing argument are omitted. A list is joined with commas, except that a line consisting of one
// placeholder becomes one verbatim line per item. Other arguments in hints are shell-quoted, as are those
// written {'name'}.
type row struct {
	code string
	exit int
	text string
}

// table holds the templates of all errors. It must not be modified.
var table = []row{
	// Invalid input.
	{CodeUsage, ExitUsage, "{text}"},
	{CodeUnknownCommand, ExitUsage, "there is no command \"{command}\". Did you mean {near}?\nhint: {cures}"},
	{CodeUnknownCommand, ExitUsage, "there is no command \"{command}\".\nhint: {cures}"},
	{CodeUnknownFlag, ExitUsage, "{command} has no flag {flag}. Did you mean {near}?\nhint: {cures}"},
	{CodeUnknownFlag, ExitUsage, "{command} has no flag {flag}.\nhint: {cures}"},
	{CodeAmbiguous, ExitUsage, "\"{name}\" has several tasks: {tasks}."},
	{CodeAmbiguous, ExitUsage, "\"{name}\" matches several {kind}s.\n{found}"},
	{CodeAmbiguous, ExitUsage, "\"{share}\" matches several shares.\n{found}"},
	{CodeBadName, ExitUsage, "\"{name}\" cannot be the name of {kind}.\n" +
		"letters, digits, and . _ - are allowed, at most 63 of them\n{why}\nhint: {cures}"},
	{CodeBadName, ExitUsage, "{kind} needs a name.\nhint: {cures}"},
	{CodeBadFrequency, ExitUsage, "cannot read --every \"{text}\".\ngive seconds (300) or a duration (300s, 5m, 1h)"},
	{CodeFrequencyTooSmall, ExitUsage, "the interval is {every} s; the minimum is 60 s.\nhint: --every 1m"},
	{CodeBadWindow, ExitUsage, "cannot read --window \"{window}\": {why}.\n" +
		"give a local time range (22:00-06:00), optionally with a limit for other times (22:00-06:00,outside=2M), or off"},
	{CodeBadRate, ExitUsage, "cannot read {what} \"{text}\".\n" +
		"give bytes per second on the wire, at least 1K: 500K, 5M (powers of 1024), 5MB (powers of 1000), or off"},
	{CodeBadLanes, ExitUsage, "lanes must be auto, quic or tcp, not \"{lanes}\"."},
	{CodeBadAddress, ExitUsage, "cannot read the address \"{address}\".\n" +
		"give a host name or IP address, with the port if it is not 7945: 192.168.1.11, nas-b.example:7946, [fd00::11]:7945"},
	{CodeNoTaskDelete, ExitUsage, "tasks cannot be deleted, because their history is kept. Disable the task instead.\n" +
		"hint: sudo btrmesh task disable {task}\nhint: or hide it as well: sudo btrmesh task archive {task}"},
	{CodeSelfTarget, ExitUsage, "{share} is already in pool {pool}; choose a different target pool.\n{pools}"},
	{CodeSelfTarget, ExitUsage, "{appliance} cannot be its own target."},
	{CodeNeedsYes, ExitUsage, "{command} requires confirmation; run it in a terminal or add --yes."},
	{CodeNotConfirmed, ExitUsage, "the input does not match {want}; nothing was changed."},

	// The daemon and its socket.
	{CodeDaemonUnreachable, ExitNoDaemon, "cannot reach the daemon at {socket}: {why}. " +
		"It does not appear to be running.\nhint: sudo systemctl start btrmesh"},
	{CodeDaemonUnreachable, ExitNoDaemon, "lost the connection to the daemon at {socket}: {cut}.\n" +
		"hint: sudo systemctl status btrmesh"},
	{CodeSocketDenied, ExitNotAllowed, "permission denied on {socket} (group btrmesh).\nhint: {cures}\n" +
		"hint: sudo usermod -aG btrmesh $USER"},
	{CodeReadOnlyUser, ExitNotAllowed, "this command requires root or group btrmesh-admin; you have read-only access.\n" +
		"hint: {cures}"},
	{CodeTimeout, ExitTimeout, "the daemon did not answer within {limit}."},
	{CodeInterrupted, ExitInterrupted, "{text}"},
	{CodeNoSuchRequest, ExitNotFound, "this daemon does not support {request}.\n" +
		"the daemon and the command may be different versions"},
	{CodePortTaken, ExitFailure, "udp {port} is in use. Set port in /etc/btrmesh/config.toml.\nit is held by {holder}"},
	{CodePortDenied, ExitFailure, "cannot listen on {address}: a port below 1024 needs CAP_NET_BIND_SERVICE.\n" +
		"hint: sudo systemctl edit btrmesh, [Service], CapabilityBoundingSet=CAP_NET_BIND_SERVICE\n" +
		"hint: in a container: --cap-add CAP_NET_BIND_SERVICE"},
	{CodeSecondDaemon, ExitConflict, "another btrmesh daemon uses {dir} (pid {pid})."},
	{CodeSecondDaemon, ExitConflict, "another btrmesh daemon uses {dir}."},
	{CodeSecondDaemon, ExitConflict, "another btrmesh daemon serves {socket}.\nhint: --socket PATH"},
	{CodeStateFull, ExitFailure, "the disk of {dir} is full ({free} free); " +
		"runs cannot start or be recorded until you free some space.\n" +
		"existing records, shares and replicas are unaffected\nhint: df -h {dir}"},
	{CodeForeignState, ExitConflict, "{dir} holds the state of appliance {owner}, but the local key belongs to {here}.\n" +
		"this can happen after cloning a system disk; two appliances must not share a key or a state"},
	{CodeStateDamaged, ExitFailure, "the state of {appliance} is damaged.\n{found}\n" +
		"a restart moves the damaged files aside and recovers the state; some history may be lost\n" +
		"hint: sudo systemctl restart btrmesh"},
	{CodeStateExists, ExitConflict, "{dir} already contains a state; " +
		"a backup can only be restored into an empty directory.\n" +
		"hint: sudo systemctl stop btrmesh && sudo mv {dir} {aside}"},
	{CodeWebOff, ExitConflict, "the web UI is not running: {why}.\nhint: sudo btrmesh web listen 127.0.0.1:8485"},
	{CodeWebPassword, ExitConflict, "{address} is reachable from other machines, but the web UI has no password.\n" +
		"hint: sudo btrmesh web password"},
	{CodeBadBackup, ExitFailure, "{file} cannot be restored: {why}."},
	{CodeBadBackup, ExitFailure, "{file} is the state of {appliance}, but {dir} has the key of {other}.\n" +
		"hint: sudo mv {dir} {aside}"},
	{CodeBadBackup, ExitFailure, "{file} does not contain the key of {appliance}, and there is none in {dir}.\n" +
		"put the file identity.key of {appliance} there, or restore a backup that was made with --with-key"},
	{CodeWideModes, ExitConflict, "{path} has mode {mode}, which gives other users access.\nhint: sudo chmod {want} {path}"},
	{CodeConfigured, ExitConflict, "{path} already names this appliance {name}."},

	// Missing objects.
	{CodeShareNotFound, ExitNotFound, "no share \"{share}\" on {appliance}. Did you mean {near}?\n{unread}\n" +
		"hint: btrmesh share list"},
	{CodeShareNotFound, ExitNotFound, "no share \"{share}\" on {appliance}.\n{unread}\n" +
		"hint: sudo btrmesh task restore {restorable} --as {share}\nhint: btrmesh share list\n" +
		"hint: if it was deleted on purpose: sudo btrmesh task disable {restorable} --release"},
	{CodeShareNotFound, ExitNotFound, "the share {namesake} is gone; a different subvolume now has its name.\n" +
		"hint: btrmesh share list"},
	{CodeApplianceNotFound, ExitNotFound, "{appliance} is not a known appliance.\nknown: {known}\n" +
		"hint: sudo btrmesh pair invite"},
	{CodePoolNotFound, ExitNotFound, "{target} has no pool \"{pool}\".\n{pools}\nhint: btrmesh pool list --on {target}"},
	{CodePoolNotFound, ExitNotFound, "there is no pool \"{pool}\". Did you mean {near}?"},
	{CodePoolNotFound, ExitNotFound, "there is no pool \"{pool}\"."},
	{CodePolicyNotFound, ExitNotFound, "there is no policy \"{policy}\".\nhint: btrmesh policy list"},
	{CodeTaskNotFound, ExitNotFound, "\"{task}\" has only archived tasks, which need their own names: {archived}.\n" +
		"hint: btrmesh task list --archived"},
	{CodeTaskNotFound, ExitNotFound, "there is no task \"{task}\". Did you mean {near}?\nhint: btrmesh task list"},
	{CodeTaskNotFound, ExitNotFound, "there is no task \"{task}\".\nhint: btrmesh task list"},
	{CodeReplicaNotFound, ExitNotFound, "there is no replica \"{replica}\". Did you mean {near}?\n" +
		"hint: btrmesh receive list"},
	{CodeReplicaNotFound, ExitNotFound, "there is no replica \"{replica}\".\nhint: btrmesh receive list"},
	{CodeSnapshotNotFound, ExitNotFound, "there is no snapshot \"{snapshot}\".\n{known}"},
	{CodeSnapshotNotFound, ExitNotFound, "{task} has replicated nothing yet.\nhint: sudo btrmesh task run {task} --wait"},
	{CodeInviteNotFound, ExitNotFound, "there is no open invite {invite}.\nhint: btrmesh pair list"},
	{CodeChannelNotFound, ExitNotFound, "no alert channel has that name.\nhint: btrmesh alert list"},
	{CodeGatewayNotFound, ExitNotFound, "{text}"},
	{CodeGuestNotFound, ExitNotFound, "there is no guest called {guest}.\nhint: btrmesh guest list"},
	{CodeVaultNotFound, ExitNotFound, "there is no vault called {vault}.\nhint: btrmesh vault list"},
	{CodeRunNotFound, ExitNotFound, "{task} has no run {run}.\nhint: btrmesh task history {task}"},
	{CodeAddressNotFound, ExitNotFound, "{address} is not a manually added address of {appliance}.\nadded: {added}\n" +
		"hint: btrmesh appliance show {appliance}"},

	// Conflicts with the current state.
	{CodeNotASubvolume, ExitConflict, "{path} is a directory, not a btrfs subvolume, so it cannot be snapshotted.\n" +
		"hint: sudo btrmesh share convert {'path'}"},
	{CodeNotConvertible, ExitConflict, "{text}"},
	{CodeNotASubvolume, ExitConflict, "{part} is no longer a subvolume; the files now at its path belong to {outer}.\n" +
		"hint: to accept that and keep its snapshots: sudo btrmesh task archive {address}\n" +
		"hint: if files are missing: sudo btrmesh task restore {task} --as {beside}"},
	{CodeNotBtrfs, ExitConflict, "{path} is {type}; a pool must be a mounted btrfs file system.\nbtrfs mounts: {mounts}"},
	{CodePoolAbsent, ExitConflict, "pool {pool} is not mounted at {path} ({there}). Nothing was written.\n" +
		"hint: sudo mount {path}"},
	{CodePoolAbsent, ExitConflict, "{from}: {why}.\nhint: btrmesh pool list --on {from}"},
	{CodePoolAbsent, ExitConflict, "{why}.\nhint: {cures}"},
	{CodeShareExists, ExitConflict, "pool {pool} already has a share \"{share}\".\n" +
		"to use that name, rename the existing share first: sudo mv -T {'path'} {'aside'}\nhint: --as {free}"},
	{CodeTaskExists, ExitConflict, "{share} already replicates to {target}:{pool} (task {task}, " +
		"disabled since {since}).\nhint: sudo btrmesh task enable {task}"},
	{CodeTaskExists, ExitConflict, "{share} already replicates to {target}:{pool} (task {task}).\nhint: btrmesh task list"},
	{CodePolicyExists, ExitConflict, "a policy called {policy} already exists.\nhint: btrmesh policy show {policy}"},
	{CodeSnapshotProtected, ExitConflict, "the snapshot is protected."},
	{CodeTaskDisabled, ExitConflict, "{task} was recovered from {untrusted}, which is not trusted with this appliance's files.\n" +
		"hint: sudo btrmesh appliance trust {untrusted}  # its administrator can then read them"},
	{CodeTaskDisabled, ExitConflict, "{task} is disabled.\nhint: sudo btrmesh task enable {task}"},
	{CodeReplicaDamaged, ExitFailure, "{replica} differs from {source} in snapshot {snapshot}: {count}.\n{found}\n" +
		"{fault}\nhint: {cures}\nhint: {file_hints}"},
	{CodeReplicaDamaged, ExitFailure, "the newest snapshot of {replica}, {snapshot}, " +
		"has changed since it was received: {why}.\nhint: {cures}"},
	{CodeReplicaNeeded, ExitConflict, "{replica} is kept up to date by {task} on {source}.\n" +
		"hint: on {source}: sudo btrmesh task disable {task}"},
	{CodeReplicaNeeded, ExitConflict, "{replica} is forwarded to {onward} by {task}.\n" +
		"hint: sudo btrmesh task disable {task}"},
	{CodeReplicaNeeded, ExitConflict, "{replica} was promoted; without it, " +
		"sending {promoted} back to {home} requires a full transfer.\n" +
		"hint: sudo btrmesh replica reverse {replica} --every {every}"},
	{CodeReplicaNeeded, ExitConflict, "{silent} is unreachable and may still replicate to {replica}.\n" +
		"hint: if it will not return: sudo btrmesh appliance remove {silent} --lost"},
	{CodeOperationRunning, ExitConflict, "{running} is still running.\nwait until it ends, or cancel it\nhint: {cures}"},
	{CodeNotRunning, ExitConflict, "{task} is not running.\nhint: btrmesh task list"},
	{CodeServiceOff, ExitConflict, "the replication service is off on {here}.\nhint: sudo btrmesh service on"},
	{CodeServiceOff, ExitConflict, "the replication service is off on {target}.\nhint: on {target}: sudo btrmesh service on"},
	{CodeShareHandedOver, ExitConflict, "{share} was handed over to {target} on {since} and is read-only here.\n" +
		"hint: sudo btrmesh task takeback {task}\n" +
		"if it came back and was promoted here: sudo btrmesh replica reverse {'share'}@{'target'} --every 5m"},
	{CodeNotHandedOver, ExitConflict, "the share of {task} was not handed over.\nhint: btrmesh task show {task}"},
	{CodeShareInUse, ExitConflict, "files of {share} are open for writing by {by}, so it cannot be handed over yet.\n" +
		"stop these programs and the handover continues automatically\nhint: sudo btrmesh task takeback {task}"},
	{CodeHookFailed, ExitFailure, "{hook} failed: {why}. No snapshot was taken.\noutput: {said}\nhint: {cures}"},
	{CodeRemovalHeld, ExitConflict, "{text}"},
	{CodeClonedIdentity, ExitConflict, "this key is also used by another machine ({addresses}); " +
		"incoming runs are refused until this is resolved.\n" + resolveClone},
	{CodeClonedIdentity, ExitConflict, "this key is also used by another machine; " +
		"incoming runs are refused until this is resolved.\n" + resolveClone},
	{CodeNotAdmitted, ExitConflict, "{appliance} was not admitted by {by}.\nadmitted by it: {admitted}\n" +
		"hint: sudo btrmesh appliance remove {appliance}"},

	// Files.
	{CodeFileNotFound, ExitNotFound, "{path} is not in snapshot {snapshot}.\nhint: sudo btrmesh file versions {path}"},
	{CodeFileNotFound, ExitNotFound, "{path} is in none of the snapshots that were searched.\n" +
		"hint: sudo btrmesh file find {share} {name}"},
	{CodeSearchIncomplete, ExitFailure, "the answer may be incomplete, because {places} could not be searched.\n" +
		"hint: btrmesh pool list --all"},
	{CodeJournalMismatch, ExitConflict, "{text}"},
	{CodeFileUnchanged, ExitConflict, "{text}"},
	{CodeSyncIncomplete, ExitTransfer, "{text}"},
	{CodeFileExists, ExitConflict, "{path} already exists. Nothing was changed.\nhint: --to {beside}\nhint: --overwrite"},
	{CodeFileUnreadable, ExitFailure, "no copy of {path} can be read.\n{reasons}"},
	{CodeBadDestination, ExitConflict, "cannot restore to {path}: {why}."},
	{CodeNeedsRoot, ExitNotAllowed, "{path} is outside the pools, where only root may restore files."},
	{CodeNeedsRoot, ExitNotAllowed, "only root can read {disk} without the daemon; run the command with sudo."},
	{CodeShareNotFound, ExitNotFound, "{outside} is not in a share or replica.\n" +
		"give an absolute path or SHARE/PATH\nknown: {known}"},
	{CodePoolInUse, ExitConflict, "{text}"},
	{CodeGatewayOff, ExitConflict, "{text}"},
	{CodeVaultExists, ExitConflict, "{text}"},
	{CodeVaultLocked, ExitConflict, "vault {vault} has been locked by a program on {host} since {since}.\n" +
		"work continues when that program ends; the lock of one that has crashed expires after 30 minutes"},
	{CodeKeyNeeded, ExitUsage, "{text}"},
	{CodeWrongKey, ExitNotAllowed, "{text}"},
	{CodeHostKeyNeeded, ExitNotAllowed, "{text}"},
	{CodeLoginNeeded, ExitNotAllowed, "{text}"},
	{CodeNoSpace, ExitTransfer, "vault {vault} is full: the first copy of {first_copy} does not fit. " +
		"Give it more room, or leave out some shares.\n" + thinning + "\nhint: btrmesh vault list\nhint: sudo btrmesh space {first_copy}"},
	{CodeNoSpace, ExitTransfer, "vault {vault} is full.\n" + thinning + "\nhint: btrmesh vault list\nhint: sudo btrmesh vault prune {vault}"},
	{CodeNoSpace, ExitTransfer, "there is not enough space to restore {restoring}.\nhint: btrmesh space\nhint: df -h {dir}"},

	// Pairing and the other appliances.
	{CodeInviteExpired, ExitNotAllowed, "this invite expired {ago} ago.\nhint: on {inviter}: sudo btrmesh pair invite"},
	{CodeInviteExpired, ExitNotAllowed, "invite {invite} expired without being used.\nhint: sudo btrmesh pair invite"},
	{CodeInviteUsed, ExitNotAllowed, "this invite was used by {by} at {at} from {place}. If that was not you: " +
		"sudo btrmesh appliance remove {'by'}"},
	{CodeInviteMismatch, ExitNotAllowed, "{address} is not the appliance that made this invite: its ID is {shown}, " +
		"but the code expects {want}. Nothing was stored."},
	{CodeInviteMismatch, ExitNotAllowed, "{address} is {here} itself, not the appliance that made this invite. " +
		"Nothing was stored.\n" +
		"give --at an address of the other appliance\nhint: btrmesh pair discover"},
	{CodeInviteRefused, ExitNotAllowed, "{unconfirmed} did not confirm: {why}.\n" +
		"run the same command again; the invite is still valid for this appliance"},
	{CodeInviteRefused, ExitNotAllowed, "{silent} has no open invite.\nhint: on {silent}: sudo btrmesh pair invite"},
	{CodeInviteRefused, ExitNotAllowed, "{address} does not accept this invite.\n" +
		"it may have been revoked or used; each invite works once"},
	{CodeInviteRefused, ExitNotAllowed, "invite {invite} is {state}.\nhint: sudo btrmesh pair invite"},
	{CodeOtherMesh, ExitConflict, "{joiner} already belongs to a mesh of {members} appliances, {inviter} to another.\n" +
		"only an unpaired appliance can join; to add one, create the invite on {joiner}"},
	{CodeNameTaken, ExitConflict, "the mesh already has an appliance called {name}.\n" +
		"hint: sudo btrmesh appliance rename {name}2\n" +
		"hint: " + step.InviteSuccessor("{name}").Intro("or, to take its place, run on a member that exchanged copies with it").Template() + "\n" +
		"hint: if it will not return, run on a member: sudo btrmesh appliance remove {name} --lost"},
	{CodePeerUnreachable, ExitUnreachable, "{appliance} does not answer over TCP at {tcp} ({why}), " +
		"and its lanes are set to tcp.\n" +
		"open that TCP port on {appliance}\nhint: sudo btrmesh appliance lanes {appliance} auto"},
	{CodePeerUnreachable, ExitUnreachable, "{appliance} does not answer over UDP, only over {only}, " +
		"and its lanes are set to quic.\n" +
		"hint: sudo btrmesh appliance lanes {appliance} auto"},
	{CodePeerUnreachable, ExitUnreachable, "{replaced} does not answer: its address is used by another appliance, " +
		"{other}.\n" +
		"hint: " + step.InviteSuccessor("{replaced}").Intro("if {replaced} was reinstalled").Template() + "\n" +
		"hint: if it will not return: sudo btrmesh appliance remove {replaced} --lost"},
	{CodePeerUnreachable, ExitUnreachable, "{appliance} did not answer at {tried}.\nhint: btrmesh status {appliance}"},
	{CodePeerUnreachable, ExitUnreachable, "{address} did not answer at {tried}.\n" +
		"is the daemon running there, and is its port open?\nif it is behind NAT in another home, it needs a gateway: btrmesh gateway --help"},
	{CodePeerUnreachable, ExitUnreachable, "{appliance} has no known address."},
	{CodePeerRemoved, ExitNotAllowed, "{from} no longer accepts {source} as a member.\n{from} says: {why}\n" +
		"hint: on {from}: sudo btrmesh appliance keep {source}"},
	{CodePeerRemoved, ExitNotAllowed, "{appliance} was removed from the mesh by {by} on {since}.\n" +
		"hint: sudo btrmesh appliance keep {appliance}"},
	{CodePeerRemoved, ExitNotAllowed, "{appliance} was {gone}.\n" +
		"hint: if that was a mistake: sudo btrmesh appliance keep {appliance}\n" +
		"hint: " + step.InviteSuccessor("{appliance}").Intro("if it has a successor").Template() + "\n" +
		"hint: to stop only this task: sudo btrmesh task disable {task} --release\n" +
		"hint: if it will not return: sudo btrmesh appliance remove {appliance} --lost"},
	{CodePeerRemoved, ExitNotAllowed, "{appliance} was removed from the mesh.\nhint: btrmesh appliance list --all"},
	{CodePeerRemoved, ExitNotAllowed, "{joiner} was {gone}.\n" +
		"to rejoin, it needs a new identity: stop btrmesh, remove its state directory, start it, and use a new invite\n" +
		"hint: on {inviter}: sudo btrmesh pair invite"},
	{CodeProtocolMismatch, ExitConflict, "{appliance} runs btrmesh {version}, which is too old: upgrade btrmesh on {appliance}.\n" +
		"hint: btrmesh version --all"},
	{CodeProtocolMismatch, ExitConflict, "{appliance} speaks protocol {theirs}, this daemon needs {ours}: " +
		"upgrade btrmesh on {outdated}.\nhint: btrmesh version --all"},
	{CodeProtocolMismatch, ExitConflict, "{appliance} speaks protocol {theirs}, this daemon needs {ours}.\n" +
		"upgrade targets first"},
	{CodeProtocolMismatch, ExitConflict, "{appliance} did not understand a request of protocol {ours}.\n" +
		"hint: btrmesh version --all"},
	{CodeDiscoverFailed, ExitFailure, "cannot look for appliances on this network: {why}.\n" +
		"you can still pair by address: sudo btrmesh pair join CODE --at HOST"},

	// Failed runs.
	{CodeNotGranted, ExitNotAllowed, "{target} does not let {source} write the share {unlisted} into pool {pool}.\n" +
		"hint: on {target}: sudo btrmesh pool allow {pool} {source} --add-share {unlisted}"},
	{CodeNotGranted, ExitNotAllowed, "{target} does not let {source} write into pool {pool}.\n" +
		"hint: on {target}: sudo btrmesh pool allow {pool} {source}"},
	{CodeQuotaExceeded, ExitTransfer, "{source} has used {used} granted in {target}:{pool}; this run needs ~{need}.\n" +
		"hint: on {target}: sudo btrmesh pool allow {pool} {source} --quota {enough}\n" + thinning},
	{CodeQuotaExceeded, ExitTransfer, "a btrfs quota in pool {full} on {source} is used up: " +
		"there is no room for a snapshot of {share}.\n" + freeSourceSpace},
	{CodeQuotaExceeded, ExitTransfer, "{target}:{pool}: {why}.\nhint: btrmesh pool list --on {target}"},
	{CodeNoSpace, ExitTransfer, "{target}:{pool} has {free} free, the run needs ~{need} and the reserve is {reserve}. " +
		"Nothing was sent. " + firstCopyTooLarge},
	{CodeNoSpace, ExitTransfer, "{target}:{pool}: {why}. " + firstCopyTooLarge},
	{CodeNoSpace, ExitTransfer, "{target}:{pool} has {free} free, the run needs ~{need} and the reserve is {reserve}. " +
		"Nothing was sent.\n" + freeTargetSpace},
	{CodeNoSpace, ExitTransfer, "pool {full} on {source} is full: " +
		"there is no room for a snapshot of {share}.\n" + freeSourceSpace},
	{CodeNoSpace, ExitTransfer, "{target}:{pool}: {why}.\n" + freeTargetSpace},
	{CodeNoCommonSnapshot, ExitTransfer, "{replaced} is a new subvolume, " +
		"unrelated to the share that {task} replicated. The replica was not changed.\n" +
		"hint: sudo btrmesh task restore {task} --as {replaced}-restored\n" +
		"hint: then put the restored share in place: sudo mv -T {path} {path}-new && sudo mv -T {path}-restored {path}\n" +
		"hint: or replicate the new share instead: sudo btrmesh task run {task} --full"},
	{CodeNoCommonSnapshot, ExitTransfer, "{task} has no snapshot in common with {target} any more; " +
		"a full send of ~{need} is needed.\n" +
		"hint: sudo btrmesh task run {task} --full"},
	{CodeReplicaModified, ExitConflict, "{replica} on {target} was made writable by hand; it was left untouched.\n" +
		"a full transfer creates a new copy next to it\n" +
		"hint: on {target}: sudo btrmesh replica restore {replica} --as {flat_share}-kept\n" +
		"hint: on {source}: sudo btrmesh task run {task} --full"},
	{CodeReplicaPromoted, ExitConflict, "{replica} was promoted on {target} on {since}; runs from {source} are refused, " +
		"and task {homeward} replicates it back.\n" +
		"to use the share on {source} again, hand it over and fail back\n" +
		"hint: " + step.HandOver("{source}", "{share}").On("{target}").Template() + "\n" +
		"hint: " + step.FailBack("{target}", "{share}").On("{source}").Template() + "\n" +
		"hint: " + step.UndoFailover("{source}", "{share}").On("{target}").Intro("or, if it was only a test,").Template()},
	{CodeReplicaPromoted, ExitConflict, "{replica} was promoted on {target} on {since}; runs from {source} are refused.\n" +
		"reverse the replication to keep the changes made on {target}\n" +
		"to discard those changes and resume this task instead, delete the promoted share on {target}\n" +
		"hint: on {target}: sudo btrmesh replica reverse {replica} --every {every}"},
	{CodeReplicaPromoted, ExitConflict, "{replica} was already promoted to share {share} on {since}.\n" +
		"hint: sudo btrmesh replica reverse {replica} --every {every}"},
	{CodeNotPromoted, ExitConflict, "{replica} was not promoted, so there is nothing to send back.\n" +
		"hint: sudo btrmesh replica promote {replica}"},
	{CodeSwapFile, ExitFailure, "{share} holds an active swap file, so it cannot be snapshotted.\nhint: sudo swapoff FILE"},
	{CodePathTooLong, ExitFailure, "{share} holds a path of more than 4095 bytes, which btrfs cannot send: {why}.\n" +
		"run this command in the share to list such paths, then shorten them\nhint: find . | LC_ALL=C awk 'length > 4097'"},
	{CodeRunFailed, ExitTransfer, "the file {unreadable} in {share} cannot be read (input/output error); restore or delete it.\n" +
		"hint: sudo btrmesh file versions {path}\nhint: sudo btrmesh file restore {path} --at {snapshot} --overwrite"},
	{CodeRunFailed, ExitTransfer, "a file in {unreadable_in} cannot be read (input/output error); restore or delete it.\n" +
		"hint: sudo btrmesh task show {task}  # names the file"},
	{CodeRunFailed, ExitTransfer, "{task} run {run} failed: {why}.\nhint: btrmesh task history {task}"},
	{CodeRunCancelled, ExitTransfer, "{task} run {run} was cancelled.\nhint: sudo btrmesh task run {task} --wait"},
	{CodeRunPaused, ExitTransfer, "{task} run {run} is paused at a checkpoint {until}.\n" +
		"hint: sudo btrmesh task edit {task} --window off"},

	// Fallbacks for any code, using the text supplied with the error.
	{"", ExitFailure, "{text}"},
	{"", ExitFailure, "{from}: {why}."},
	{"", ExitFailure, "{why}."},
}

// freeSourceSpace leads to the deletions that are measured to free enough of a source pool.
const freeSourceSpace = "hint: btrmesh space"

// freeTargetSpace says what uses a target pool, and what makes room there.
const freeTargetSpace = "replicas use {replicas}, including {own} from {source}; the rest is local data of {target}\n" +
	thinning + "\nhint: on {target}: btrmesh space"

const firstCopyTooLarge = "The first copy of {first_copy} does not fit.\n" + freeTargetSpace +
	"\nhint: on {source}: sudo btrmesh space {first_copy}"

// thinning has its hints only if thinning is measured to make room, or if the place could not measure that.
const thinning = "hint: to stay current by deleting the oldest snapshots: sudo btrmesh task edit {stopping_task} --when-full thin\n" +
	"hint: to stay current by deleting the oldest snapshots: sudo btrmesh policy edit {stopping_policy} --when-full thin\n" +
	"hint: to ask whether deleting the oldest snapshots helps: sudo btrmesh task edit {unmeasured_task} --when-full thin --dry-run\n" +
	"hint: to ask whether deleting the oldest snapshots helps: sudo btrmesh policy edit {unmeasured_policy} --when-full thin --dry-run"

// resolveClone explains how to resolve a duplicate of this appliance's key.
const resolveClone = "stop btrmesh on the clone, remove its state directory and pair it again\n" +
	"hint: sudo btrmesh appliance keep {here}  # on the original machine"
