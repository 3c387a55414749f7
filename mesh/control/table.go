package control

// row says what one code means: the sentence, and below it facts and hints, a line
// each. {names} stand for the arguments of an error.
//
// A code may have several rows: the first counts whose sentence can be said with
// the arguments there are. A fact or hint that lacks one is left out. In a sentence,
// a list is separated by commas; a line that is nothing but a name becomes a line
// for each of its items, as it is. In other hints names are quoted for a shell, and
// elsewhere where they stand in quotes: {'path'}.
type row struct {
	code string
	exit int
	text string
}

// table has everything that is said about errors, once. It is constant by
// agreement: Go has no constant structs.
var table = []row{
	// What was typed or asked.
	{CodeUsage, ExitUsage, "{text}"},
	{CodeUnknownCommand, ExitUsage, "there is no command \"{command}\". Did you mean {near}?\nhint: {cures}"},
	{CodeUnknownCommand, ExitUsage, "there is no command \"{command}\".\nhint: {cures}"},
	{CodeUnknownFlag, ExitUsage, "{command} has no flag {flag}. Did you mean {near}?\nhint: {cures}"},
	{CodeUnknownFlag, ExitUsage, "{command} has no flag {flag}.\nhint: {cures}"},
	{CodeAmbiguous, ExitUsage, "\"{name}\" may mean several {kind}s.\n{found}"},
	{CodeAmbiguous, ExitUsage, "\"{share}\" may mean several shares.\n{found}"},
	{CodeBadName, ExitUsage, "\"{name}\" cannot be the name of {kind}.\nletters, digits, and . _ - are allowed, at most 63 of them\n{why}\nhint: {cures}"},
	{CodeBadFrequency, ExitUsage, "cannot read --every \"{text}\".\ngive seconds (300) or a duration (300s, 5m, 1h)"},
	{CodeFrequencyTooSmall, ExitUsage, "frequency is {every} s; the least is 60 s.\nhint: --every 60"},
	{CodeBadWindow, ExitUsage, "cannot read --window \"{window}\": {why}.\n" +
		"give hours of this appliance's clock (22:00-06:00), with a limit for the rest of the day (22:00-06:00,outside=2M), or off"},
	{CodeBadRate, ExitUsage, "cannot read {what} \"{text}\".\ngive bytes per second on the wire, at least 1K: 500K, 5M (powers of 1024), 5MB (powers of 1000), or off"},
	{CodeBadLanes, ExitUsage, "lanes are auto, quic or tcp, not \"{lanes}\"."},
	{CodeBadAddress, ExitUsage, "cannot read the address \"{address}\".\n" +
		"give a host name or IP address, with the port if it is not 7945: 192.168.1.11, nas-b.example:7946, [fd00::11]:7945"},
	{CodeNoTaskDelete, ExitUsage, "tasks are not deleted, so that their history stays.\nhint: btrmesh task disable {task}"},
	{CodeSelfTarget, ExitUsage, "{share} is in pool {pool} already; a copy belongs into another pool.\n{pools}"},
	{CodeSelfTarget, ExitUsage, "{appliance} cannot be its own target."},
	{CodeNeedsYes, ExitUsage, "{command} needs a terminal to ask, or --yes."},
	{CodeNotConfirmed, ExitUsage, "that is not {want}; nothing was changed."},

	// The daemon and its socket.
	{CodeDaemonUnreachable, ExitNoDaemon, "cannot reach the daemon at {socket}: {why}. It does not appear to be running.\nhint: sudo systemctl start btrmesh"},
	{CodeDaemonUnreachable, ExitNoDaemon, "the daemon at {socket} broke off: {cut}.\nhint: sudo systemctl status btrmesh"},
	{CodeSocketDenied, ExitNotAllowed, "permission denied on {socket} (group btrmesh).\nhint: {cures}\nhint: sudo usermod -aG btrmesh $USER"},
	{CodeReadOnlyUser, ExitNotAllowed, "changing needs root or group btrmesh-admin; you may read.\nhint: {cures}"},
	{CodeTimeout, ExitTimeout, "the daemon did not answer within {limit}."},
	{CodeInterrupted, ExitInterrupted, "{text}"},
	{CodeNoSuchRequest, ExitNotFound, "this daemon knows no {request}.\ndaemon and command may be of different versions"},
	{CodePortTaken, ExitFailure, "udp {port} is in use. Set port in /etc/btrmesh/config.toml.\nit is held by {holder}"},
	{CodeSecondDaemon, ExitConflict, "another btrmesh daemon uses {dir} (pid {pid})."},
	{CodeSecondDaemon, ExitConflict, "another btrmesh daemon uses {dir}."},
	{CodeSecondDaemon, ExitConflict, "another btrmesh daemon serves {socket}.\nhint: --socket PATH"},
	{CodeStateFull, ExitFailure, "the disk of {dir} is full ({free} free): nothing can be recorded, and no run starts, until there is room.\n" +
		"what was recorded is safe, and so are shares and replicas\nhint: df -h {dir}"},
	{CodeForeignState, ExitConflict, "{dir} holds the state of appliance {owner}, but the key here is that of {here}.\n" +
		"a copied system disk shows this; two appliances must not share a key or a state"},
	{CodeStateDamaged, ExitFailure, "the state of {appliance} is damaged.\n{found}\n" +
		"the next start moves damaged files aside, and restores all but a part of the history\nhint: sudo systemctl restart btrmesh"},
	{CodeStateExists, ExitConflict, "{dir} holds a state already; a backup is restored into an empty directory.\n" +
		"hint: sudo systemctl stop btrmesh && sudo mv {dir} {aside}"},
	{CodeWebOff, ExitConflict, "the page is not served: {why}.\nhint: btrmesh web listen 127.0.0.1:8485"},
	{CodeWebPassword, ExitConflict, "others can reach {address}, and the page has no password.\nhint: sudo btrmesh web password"},
	{CodeBadBackup, ExitFailure, "{file} cannot be restored: {why}."},
	{CodeBadBackup, ExitFailure, "{file} is the state of {appliance}, but {dir} has the key of {other}.\nhint: sudo mv {dir} {aside}"},
	{CodeBadBackup, ExitFailure, "{file} is without the key of {appliance}, and there is none in {dir}.\n" +
		"put the file identity.key of {appliance} there, or restore a backup that was made with --with-key"},
	{CodeWideModes, ExitConflict, "{path} has mode {mode}, which lets others in.\nhint: sudo chmod {want} {path}"},
	{CodeConfigured, ExitConflict, "{path} names this appliance {name} already."},

	// What is not there.
	{CodeShareNotFound, ExitNotFound, "no share \"{share}\" on {appliance}. Did you mean {near}?\n{unread}\nhint: btrmesh share list"},
	{CodeShareNotFound, ExitNotFound, "no share \"{share}\" on {appliance}.\n{unread}\nhint: sudo btrmesh task restore {restorable} --as {share}\nif it was deleted on purpose: sudo btrmesh task disable {'restorable'} --release\nhint: btrmesh share list"},
	{CodeShareNotFound, ExitNotFound, "the share {namesake} is gone; what is found by that name is another subvolume.\nhint: btrmesh share list"},
	{CodeApplianceNotFound, ExitNotFound, "{appliance} is not a known appliance.\nknown: {known}\nhint: sudo btrmesh pair invite"},
	{CodePoolNotFound, ExitNotFound, "{target} has no pool \"{pool}\".\n{pools}\nhint: btrmesh pool list --on {target}"},
	{CodePoolNotFound, ExitNotFound, "there is no pool \"{pool}\". Did you mean {near}?"},
	{CodePoolNotFound, ExitNotFound, "there is no pool \"{pool}\"."},
	{CodeTaskNotFound, ExitNotFound, "there is no task \"{task}\". Did you mean {near}?\nhint: btrmesh task list"},
	{CodeTaskNotFound, ExitNotFound, "there is no task \"{task}\".\nhint: btrmesh task list"},
	{CodeReplicaNotFound, ExitNotFound, "there is no replica \"{replica}\". Did you mean {near}?\nhint: btrmesh receive list"},
	{CodeReplicaNotFound, ExitNotFound, "there is no replica \"{replica}\".\nhint: btrmesh receive list"},
	{CodeSnapshotNotFound, ExitNotFound, "there is no snapshot \"{snapshot}\".\n{known}"},
	{CodeSnapshotNotFound, ExitNotFound, "{task} has replicated nothing yet.\nhint: btrmesh task run {task} --wait"},
	{CodeInviteNotFound, ExitNotFound, "there is no open invite {invite}.\nhint: btrmesh pair list"},
	{CodeRunNotFound, ExitNotFound, "{task} has no run {run}.\nhint: btrmesh task history {task}"},
	{CodeAddressNotFound, ExitNotFound, "{address} is no address that was added to {appliance}.\nadded: {added}\nhint: btrmesh appliance show {appliance}"},

	// What stands in the way of a change.
	{CodeNotASubvolume, ExitConflict, "{path} is a directory, not a btrfs subvolume, so it cannot be snapshotted.\n" +
		"to turn it into one: btrfs subvolume create {'path'}.new && cp -a --reflink {'path'}/. {'path'}.new/\n" +
		"then: mv {'path'} {'path'}.old && mv {'path'}.new {'path'}"},
	{CodeNotBtrfs, ExitConflict, "{path} is {type}; a pool is a mounted btrfs file system.\nbtrfs here: {mounts}"},
	{CodePoolAbsent, ExitConflict, "pool {pool} is not mounted at {path} ({there}). Nothing was written.\nhint: mount {path}"},
	{CodePoolAbsent, ExitConflict, "{from}: {why}.\nhint: btrmesh pool list --on {from}"},
	{CodePoolAbsent, ExitConflict, "{why}.\nhint: {cures}"},
	{CodeShareExists, ExitConflict, "pool {pool} already has a share \"{share}\".\nto have it under that name, put the old one aside first: sudo mv {'path'} {'path'}.old\nhint: --as {share}-2"},
	{CodeTaskExists, ExitConflict, "{share} already replicates to {target}:{pool} (task {task}, disabled since {since}).\nhint: btrmesh task enable {task}"},
	{CodeTaskExists, ExitConflict, "{share} already replicates to {target}:{pool} (task {task}).\nhint: btrmesh task list"},
	{CodeTaskDisabled, ExitConflict, "{task} is disabled.\nhint: btrmesh task enable {task}"},
	{CodeReplicaDamaged, ExitFailure, "{replica} differs from {source} in snapshot {snapshot}: {count}.\n{found}\n{fault}\nhint: {cures}"},
	{CodeReplicaDamaged, ExitFailure, "the newest snapshot of {replica}, {snapshot}, is not as it was received: {why}.\nhint: {cures}"},
	{CodeReplicaNeeded, ExitConflict, "{replica} is kept up to date by {task} on {source}.\nhint: on {source}: sudo btrmesh task disable {task}"},
	{CodeReplicaNeeded, ExitConflict, "{replica} is sent on to {onward} by {task}.\nhint: sudo btrmesh task disable {task}"},
	{CodeReplicaNeeded, ExitConflict, "{replica} was promoted: without it, {promoted} has to go home to {home} in full.\nhint: sudo btrmesh replica reverse {replica} --every {every}"},
	{CodeReplicaNeeded, ExitConflict, "{silent} does not answer, and may still send into {replica}.\nhint: if it is gone for good: sudo btrmesh appliance remove {silent} --lost"},
	{CodeOperationRunning, ExitConflict, "{running} is still running.\nwait until it ends, or cancel it\nhint: {cures}"},
	{CodeNotRunning, ExitConflict, "{task} is not running.\nhint: btrmesh task list"},
	{CodeServiceOff, ExitConflict, "the replication service is off on {here}.\nhint: sudo btrmesh service on"},
	{CodeServiceOff, ExitConflict, "the replication service is off on {target}.\nhint: on {target}: sudo btrmesh service on"},
	{CodeShareHandedOver, ExitConflict, "{share} was handed over to {target} on {since} and is read-only here.\nhint: btrmesh task takeback {task}\n" +
		"if it came back and was promoted here: btrmesh replica reverse {'share'}@{'target'} --every 300"},
	{CodeNotHandedOver, ExitConflict, "the share of {task} was not handed over.\nhint: btrmesh task show {task}"},
	{CodeShareInUse, ExitConflict, "files of {share} are open for writing by {by}, so it cannot be handed over yet.\nend these programs; it goes on by itself\nhint: btrmesh task takeback {task}"},
	{CodeHookFailed, ExitFailure, "{hook} failed: {why}. No snapshot was taken.\nit said: {said}\nhint: {cures}"},
	{CodeRemovalHeld, ExitConflict, "{text}"},
	{CodeClonedIdentity, ExitConflict, "this key is also used by another machine ({addresses}); nothing is received until that is settled.\n" + settleClone},
	{CodeClonedIdentity, ExitConflict, "this key is also used by another machine; nothing is received until that is settled.\n" + settleClone},
	{CodeNotAdmitted, ExitConflict, "{appliance} was not admitted by {by}.\nadmitted by it: {admitted}\nhint: sudo btrmesh appliance remove {appliance}"},

	// Pairing and the other appliances.
	{CodeInviteExpired, ExitNotAllowed, "this invite expired {ago} ago.\nhint: on {inviter}: sudo btrmesh pair invite"},
	{CodeInviteExpired, ExitNotAllowed, "invite {invite} expired without being used.\nhint: sudo btrmesh pair invite"},
	{CodeInviteUsed, ExitNotAllowed, "this invite was used by {by} at {at} from {place}. If that was not you: btrmesh appliance remove {'by'}"},
	{CodeInviteMismatch, ExitNotAllowed, "{address} is not the appliance that made this invite: it shows {shown}, the code says {want}. Nothing was stored."},
	{CodeInviteMismatch, ExitNotAllowed, "{address} is {here} itself, not the appliance that made this invite. Nothing was stored.\n" +
		"give --at an address of the other appliance\nhint: btrmesh pair discover"},
	{CodeInviteRefused, ExitNotAllowed, "{unconfirmed} did not confirm: {why}.\nrun the same command again; the invite is still good for this appliance"},
	{CodeInviteRefused, ExitNotAllowed, "{silent} has no open invite.\nhint: on {silent}: sudo btrmesh pair invite"},
	{CodeInviteRefused, ExitNotAllowed, "{address} does not accept this invite.\nit may be revoked, or already used; each serves once"},
	{CodeInviteRefused, ExitNotAllowed, "invite {invite} is {state}.\nhint: sudo btrmesh pair invite"},
	{CodeOtherMesh, ExitConflict, "{joiner} already belongs to a mesh of {members} appliances, {inviter} to another.\nonly a fresh appliance can join"},
	{CodeNameTaken, ExitConflict, "the mesh already has an appliance called {name}.\nhint: btrmesh appliance rename {name}2\n" +
		"hint: if that one is gone for good, on a member: sudo btrmesh appliance remove {name} --lost"},
	{CodePeerUnreachable, ExitUnreachable, "{appliance} does not answer over TCP at {tcp} ({why}), and its lanes are set to tcp.\n" +
		"open that TCP port on {appliance}\nhint: btrmesh appliance lanes {appliance} auto"},
	{CodePeerUnreachable, ExitUnreachable, "{appliance} does not answer over UDP, only over {only}, and its lanes are set to quic.\n" +
		"hint: btrmesh appliance lanes {appliance} auto"},
	{CodePeerUnreachable, ExitUnreachable, "{replaced} does not answer: at its address is another appliance, {other}.\n" +
		"hint: if that is {replaced}, set up anew: sudo btrmesh appliance remove {replaced} --lost\nhint: then pair it again: sudo btrmesh pair invite"},
	{CodePeerUnreachable, ExitUnreachable, "{appliance} did not answer at {tried}.\nhint: btrmesh status {appliance}"},
	{CodePeerUnreachable, ExitUnreachable, "{address} did not answer at {tried}.\nis the daemon running there, and is its UDP port open?"},
	{CodePeerUnreachable, ExitUnreachable, "{appliance} has no known address."},
	{CodePeerRemoved, ExitNotAllowed, "{from} does not count {source} as a member any more.\n{from} says: {why}\nhint: on {from}: sudo btrmesh appliance keep {source}"},
	{CodePeerRemoved, ExitNotAllowed, "{appliance} was removed from the mesh by {by} on {since}.\nhint: btrmesh appliance keep {appliance}"},
	{CodePeerRemoved, ExitNotAllowed, "{appliance} was {gone}.\nhint: sudo btrmesh task disable {task} --release"},
	{CodePeerRemoved, ExitNotAllowed, "{appliance} was removed from the mesh.\nhint: btrmesh appliance list --all"},
	{CodePeerRemoved, ExitNotAllowed, "{joiner} was {gone}.\n" +
		"a removed appliance comes back with a new identity only: stop btrmesh, remove its state directory, start it, and use a new invite\n" +
		"hint: on {inviter}: sudo btrmesh pair invite"},
	{CodeProtocolMismatch, ExitConflict, "{appliance} speaks protocol {theirs}, this daemon needs {ours}: " +
		"upgrade btrmesh on {outdated}.\nhint: btrmesh version --all"},
	{CodeProtocolMismatch, ExitConflict, "{appliance} speaks protocol {theirs}, this daemon needs {ours}.\nupgrade targets first"},
	{CodeProtocolMismatch, ExitConflict, "{appliance} did not understand a request of protocol {ours}.\n" +
		"hint: btrmesh version --all"},
	{CodeDiscoverFailed, ExitFailure, "cannot look for appliances on this network: {why}.\npairing needs no discovery: btrmesh pair join CODE --at HOST"},

	// What ends a run.
	{CodeNotGranted, ExitNotAllowed, "{target} does not let {source} write the share {unlisted} into pool {pool}.\n" +
		"hint: on {target}: sudo btrmesh pool allow {pool} {source} --add-share {unlisted}"},
	{CodeNotGranted, ExitNotAllowed, "{target} does not let {source} write into pool {pool}.\nhint: on {target}: sudo btrmesh pool allow {pool} {source}"},
	{CodeQuotaExceeded, ExitTransfer, "{source} has used {used} granted in {target}:{pool}; this run needs ~{need}.\n" +
		"hint: on {target}: sudo btrmesh pool allow {pool} {source} --quota {enough}"},
	{CodeQuotaExceeded, ExitTransfer, "a btrfs quota in pool {full} on {source} is used up: there is no room for a snapshot of {share}.\n" + lessHere},
	{CodeQuotaExceeded, ExitTransfer, "{target}:{pool}: {why}.\nhint: btrmesh pool list --on {target}"},
	{CodeNoSpace, ExitTransfer, "{target}:{pool} has {free} free, the run needs ~{need} and the reserve is {reserve}. Nothing was sent.\n" + lessThere},
	{CodeNoSpace, ExitTransfer, "pool {full} on {source} is full: there is no room for a snapshot of {share}.\n" + lessHere},
	{CodeNoSpace, ExitTransfer, "{target}:{pool}: {why}.\n" + lessThere},
	{CodeNoCommonSnapshot, ExitTransfer, "{replaced} is a new subvolume, unrelated to the share that {task} replicated. The replica was not changed.\n" +
		"hint: sudo btrmesh task restore {task} --as {replaced}-restored\n" +
		"hint: then put the restored share in place: sudo mv -T {path} {path}-new && sudo mv -T {path}-restored {path}\n" +
		"hint: or replicate the new share instead: sudo btrmesh task run {task} --full"},
	{CodeNoCommonSnapshot, ExitTransfer, "{task} has no snapshot in common with {target} any more; a full send of ~{need} is needed.\n" +
		"hint: btrmesh task run {task} --full"},
	{CodeReplicaModified, ExitConflict, "{replica} on {target} was made writable by hand; it was left untouched.\n" +
		"a full send puts a new copy beside it\nhint: on {target}: btrmesh replica restore {replica} --as {share}-kept\n" +
		"hint: on {source}: btrmesh task run {task} --full"},
	{CodeReplicaPromoted, ExitConflict, "{replica} was promoted on {target} on {since}; runs from {source} are refused.\n" +
		"to go on as before, and lose what was written there since, delete the share that it became there\nhint: on {target}: btrmesh replica reverse {replica} --every {every}"},
	{CodeReplicaPromoted, ExitConflict, "{replica} was promoted on {since} already, and is the share {share} here.\n" +
		"hint: btrmesh replica reverse {replica} --every {every}"},
	{CodeNotPromoted, ExitConflict, "{replica} was not promoted, so there is nothing to send back.\nhint: sudo btrmesh replica promote {replica}"},
	{CodeSwapFile, ExitFailure, "{share} holds an active swap file, so it cannot be snapshotted.\nhint: swapoff FILE"},
	{CodePathTooLong, ExitFailure, "{share} holds a path of more than 4095 bytes, which btrfs cannot send: {why}.\n" +
		"in the directory of the share, this lists them; shorten a name in each:\nhint: find . | LC_ALL=C awk 'length > 4097'"},
	{CodeRunFailed, ExitTransfer, "{task} run {run} failed: {why}.\nhint: btrmesh task history {task}"},
	{CodeRunCancelled, ExitTransfer, "{task} run {run} was cancelled.\nhint: btrmesh task run {task} --wait"},
	{CodeRunPaused, ExitTransfer, "{task} run {run} is paused at a checkpoint {until}.\nhint: btrmesh task edit {task} --window off"},

	// Any code, in the words of where it comes from.
	{"", ExitFailure, "{text}"},
	{"", ExitFailure, "{from}: {why}."},
	{"", ExitFailure, "{why}."},
}

// lessHere is what makes room in a pool that sends.
const lessHere = "with --keep-source 1 the task keeps only the snapshot here that its next run needs: what was deleted before that is free then\n" +
	"hint: btrmesh pool list\nhint: sudo btrmesh task edit {task} --keep-source 1"

// lessThere is what makes room in a pool that receives.
const lessThere = "{replicas} came in as replicas, {own} of that from {source}; the rest is what {target} has itself\n" +
	"hint: on {target}: btrmesh replica list\nhint: on {target}, if nobody needs one of them any more: sudo btrmesh replica delete REPLICA"

// settleClone is what to do about a second machine with the key of {here}.
const settleClone = "stop btrmesh on the copy and give it a new identity: remove its state directory, then pair it anew\n" +
	"hint: sudo btrmesh appliance keep {here}  # on the machine that goes on"
