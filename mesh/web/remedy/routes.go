package remedy

import "btrmesh/internal/hint"

// route leads from a command to the page that does the same.
type route struct {
	pattern hint.Hint // see hint.Hint.Is
	label   string    // empty for a command that needs a terminal
	// url may contain {1} and {2} for operands, {*} for all of them on separate lines, and {NAME} for the
	// value of a flag.
	url string
}

// Labels of the remedies for a mass change.
const (
	Changes     = "See what changed"
	RollBack    = "Roll back…"
	RollBackTo  = "Roll back to it…"
	Acknowledge = "This was me…"
	Routine     = "This is normal for this share…"
)

// Labels of the remedies that a page shows only once.
const (
	Dismiss = "Dismiss…"
	Recover = "Recover…"
)

// HandOver is the label of the first step of a planned failover or a failback.
const HandOver = "Hand over…"

const useAgain = "Use it again…"

// Overview is the label of the link to an appliance's first page.
const Overview = "Open the overview"

// tolerance is the options of a restore for missing parts and damaged files.
const tolerance = "&allow_missing={allow-missing}&skip_damaged={skip-damaged}"

// settings ends the URL of a form whose fields are named after the flags of the command. The link proposes the flags that a
// hint has, and asks only about them.
const settings = "&{settings}"

// The forms that change settings.
const (
	editPolicy = "/?do=edit-policy&policy={1}"
	editTask   = "/?do=edit&task={1}"
)

// byLocation limits a form for any vault to the fields that its location needs.
const byLocation = "&ask=location"

// routes is searched in order.
var routes = []route{
	{hint.Status, Overview, "/"},
	{hint.Sync.Switch("--to"), "Sync now…", "/?do=sync&to={to}"},
	{hint.Sync, "Sync now…", "/?do=sync"},
	{hint.ServiceOn, "Turn replication on…", "/?do=service&on=yes"},
	{hint.Space, "See what uses the space", "/space"},
	{hint.Doctor, "Run the checks", "/doctor"},
	{hint.Ping, "Check the connection", "/doctor"},
	{hint.History, "See the history", "/activity"},
	{hint.NoticeDismiss, Dismiss, "/?do=dismiss&code={1}&subject={2}"},
	{hint.NoticeList, "See dismissed notices", "/doctor"},
	{hint.Version, "See the appliances", "/appliances"},
	{hint.ShareForget, "Forget the share…", "/shares?do=forget-share&share={1}"},
	{hint.Tidy, "Tidy up…", "/places?do=tidy&shares={*}"},
	{hint.ShareList, "See the shares", "/shares"},
	{hint.ShareConvert, "Turn it into a share…", "/?do=convert&folder={1}"},
	{hint.Protect.Switch("--exclude"), "See the policies", "/policies"},
	{hint.Protect.Switch("--share"), "Protect…", "/?do=protect&pattern={share}"},
	{hint.Protect.Switch("--policy"), "Protect…", "/?do=protect&to={to}&every={every}&policy={policy}"},
	{hint.Protect.Switch("--to"), "Protect shares…", "/?do=protect&share={*}&to={to}&every={every}"},
	{hint.Protect, "Protect…", "/?do=protect&share={*}"},

	{hint.Acknowledge.Switch("--newer-work"), "Give it up…", "/?do=acknowledge-newer&from={from}"},
	{hint.Acknowledge.Switch("--routine"), Routine, "/?do=routine&from={from}&only={*}"},
	{hint.Acknowledge.Switch("--snapshot"), Acknowledge, "/?do=acknowledge-all&share={1}&snapshot={snapshot}"},
	{hint.Acknowledge, Acknowledge, "/?do=acknowledge-all&from={from}&only={*}"},
	{hint.Restore.Switch("--as"), "Restore as a new share…", "/?do=restore&share={1}&snapshot={at}&as={as}&pool={pool}" + tolerance},
	{hint.Restore.Switch("--undo"), "Undo restore…", "/?do=undo-restore&path={1}"},
	{hint.Restore.Switch("--test"), "Choose a copy to test", "/receive"},
	{hint.Verify.Switch("--cancel"), "", ""},
	{hint.Verify, "Verify…", "/?do=verify&share={1}"},
	{hint.Rollback.Switch("--before-alarm"), RollBack, "/?do=rollback&state=alarm&shares={*}"},
	{hint.Rollback.Switch("--undo"), "Undo rollback…", "/?do=rollback&state=undo&shares={*}"},
	{hint.Rollback.Switch("--resume"), "Finish the rollback…", "/?do=rollback&state=resume&shares={*}"},
	{hint.Rollback.Switch("--to"), RollBackTo, "/?do=rollback&state=time&to={to}&shares={*}"},
	{hint.Handover.Switch("--for-good"), "Leave for good…", "/?do=leave-shares&to={to}&shares={*}"},
	{hint.Handover.Switch("--undo"), "Undo handover…", "/?do=undo-handover&shares={*}"},
	{hint.Handover, HandOver, "/?do=handover-shares&to={to}&shares={*}"},
	{hint.Failover.Switch("--undo"), "Undo failover…", "/?do=undo-failover&from={from}&shares={*}"},
	{hint.Failover, "Fail over…", "/?do=failover&from={from}&shares={*}&as={as}" + tolerance},
	{hint.Failback, "Fail back…", "/?do=failback&from={from}&shares={*}" + tolerance},
	{hint.Recover.Switch("--test"), "Test a recovery…", "/?do=test-recovery&place={from}"},
	{hint.Recover.Switch("--from"), "Recover from it…", "/?do=recover-vault&location={from}" + byLocation},
	{hint.Recover, Recover, "/?do=recover&pool={pool}&shares={*}" + tolerance},

	{hint.AlertAdd, "Set up alerts", "/alerts"},
	{hint.AlertTest, "Send a test alert…", "/alerts?do=test-alert"},
	{hint.AlertList, "See the alerts", "/alerts"},
	{hint.AlertReport, "See the alerts", "/alerts"},
	{hint.AlertSnooze, "See the alerts", "/alerts"},
	{hint.WebListen, "Open Access", "/access"},
	{hint.WebPassword, "Open Access", "/access"},
	{hint.WebSetup, "Open Access", "/access"},
	{hint.WebURL, "Open Access", "/access"},
	{hint.OwnerStatus, "Open Access", "/access"},
	{hint.OwnerClaim, "Claim the appliance…", "/access?do=claim&receive_into={receive-into}"},

	{hint.ApplianceKeep, "Keep the appliance…", "/appliances?do=keep&appliance={1}"},
	{hint.ApplianceRemove.Switch("--forget"), "Forget the appliance…", "/?do=forget-appliance&appliance={1}"},
	{hint.ApplianceRemove, "Remove the appliance…", "/appliances?do=remove&appliance={1}&lost={lost}"},
	{hint.ApplianceReplace, "Name its successor…", "/appliances?do=replace"},
	{hint.ApplianceTrust, "Trust it…", "/?do=trust&appliance={1}"},
	{hint.ApplianceDrain.Switch("--undo"), "Stop moving its copies…", "/?do=drain&undo=yes&appliance={1}"},
	{hint.ApplianceLimit, "Limit the speed…", "/places?do=limit&appliance={1}&bwlimit={2}"},
	{hint.ApplianceList, "See the appliances", "/appliances"},
	{hint.ApplianceShow, "See the appliances", "/appliances"},
	{hint.GatewayOn, "Turn the gateway on…", "/gateways?do=gateway-on"},
	{hint.GatewayInvite, "Invite to the gateway…", "/gateways?do=invite-client"},
	{hint.GatewayLeave, "Stop using the gateway…", "/gateways?do=leave-gateway&gateway={1}"},
	{hint.Gateway, "See the gateways", "/gateways"},
	{hint.GatewayStatus, "See the gateways", "/gateways"},
	{hint.GatewayOff, "See the gateways", "/gateways"},
	{hint.GatewayUse, "See the gateways", "/gateways"},
	{hint.GuestLimit, "Change the limits…", "/guests?do=limit-guest&guest={1}"},
	{hint.GuestEnd, "End the access…", "/guests?do=end-guest&guest={1}"},
	{hint.GuestList, "See the guests", "/guests"},
	{hint.VaultHost, "Host a vault…", "/guests?do=host-vault&directory={1}&quota={quota}&min-keep={min-keep}"},

	{hint.PairInvite, "Invite…", "/appliances?do=invite"},
	{hint.PairJoin, "Join…", "/appliances?do=join"},
	{hint.PairDiscover, "See the appliances", "/appliances"},
	{hint.PairList, "See the appliances", "/appliances"},
	{hint.PairRevoke, "See the appliances", "/appliances"},

	{hint.PoolAllow, "Change the access…", "/pools?do=allow&pool={1}&appliance={2}&quota={quota}&add-share={add-share}"},
	{hint.PoolAdopt.Switch("--copied"), "Continue the copied shares…", "/?do=adopt&pool={1}&copied=yes"},
	{hint.PoolAdopt, "Use this disk…", "/?do=adopt&pool={1}"},
	{hint.PoolDeny, "End the access…", "/pools?do=deny&pool={1}&appliance={2}"},
	{hint.PoolForget, "Remove the disk…", "/?do=forget-pool&pool={1}"},
	{hint.PoolList, "See the places", "/places"},

	{hint.VaultAddNew, "Add a new vault…", "/places?do=add-vault&name={1}&location={2}" + byLocation},
	{hint.VaultAddAgain, useAgain, "/places?do=reuse-vault&location={2}"},
	{hint.VaultAdd.Help(), "Add a place…", "/places?do=add-place"},
	{hint.VaultAdd.ForBlank("NAME"), "Add a vault…", "/places?do=add-vault&location={2}" + byLocation},
	{hint.VaultAdd.ForBlank("OTHER-NAME"), "Add it under another name…", "/places?do=add-vault&location={2}&take-over={take-over}" + byLocation},
	{hint.VaultAdd.Switch("--take-over"), "Take the vault over…", "/vaults/{1}?do=change-vault&location={2}&take-over=yes" + byLocation},
	{hint.VaultAdd, "Change credentials or location…", "/vaults/{1}?do=change-vault&location={2}" + byLocation},
	{hint.VaultCheck.Switch("--cancel"), "Stop the check…", "/vaults/{1}?do=stop-vault"},
	{hint.VaultCheck, "Check the vault…", "/vaults/{1}?do=check-vault&read-data={read-data}"},
	{hint.VaultConfirm, "Confirm the key…", "/vaults/{1}?do=confirm-vault"},
	{hint.VaultLimit, "Limit the speed…", "/vaults/{1}?do=limit-vault&bwlimit={2}"},
	{hint.VaultList, "See the places", "/places"},
	{hint.VaultPrune.Switch("--cancel"), "Stop the prune…", "/vaults/{1}?do=stop-vault"},
	{hint.VaultPrune, "Prune the vault…", "/vaults/{1}?do=prune-vault&dry-run={dry-run}"},
	{hint.VaultRekey, "Replace the key…", "/vaults/{1}?do=rekey-vault"},
	{hint.VaultRemove, "Remove the vault…", "/?do=remove-vault&vault={1}"},
	{hint.VaultSheet, "Show the recovery sheet", "/vaults/{1}/sheet"},
	{hint.VaultUnlock, "Unlock the vault…", "/vaults/{1}?do=unlock-vault"},

	{hint.PolicyAdd.Switch("--share"), "Protect…", "/policies?do=add-policy&name={1}&ask=name" + settings},
	{hint.PolicyAdd, "Add a policy…", "/policies?do=add-policy"},
	{hint.PolicyEdit.Help(), "See the policies", "/policies"},
	{hint.PolicyEdit.Switch("--when-full"), "Make room…", editPolicy + "&ask=keep-at-least" + settings},
	{hint.PolicyEdit.Switch("--keep-target"), "Change the history…", editPolicy + settings},
	{hint.PolicyEdit.Switch("--ignore"), "Change the patterns…", editPolicy + settings},
	{hint.PolicyEdit.Switch("--exclude"), "Leave the share out…", editPolicy + settings},
	{hint.PolicyEdit.Switch("--copies"), "Choose other places…", editPolicy + "&targets.mode=any&ask=targets" + settings},
	{hint.PolicyEdit.Switch("--to"), "Change the places…", editPolicy + settings},
	{hint.PolicyEdit, "Change the policy…", editPolicy + settings},
	{hint.PolicyEnable, "Enable the policy…", "/?do=switch-policy&on=yes&policy={1}"},
	{hint.PolicyShow, "See the policy", "/policies/{1}"},
	{hint.PolicyList, "See the policies", "/policies"},

	{hint.TaskAdd.Switch("--local-only"), "Keep local snapshots…", "/send?do=add-local&share={1}&ask=share" + settings},
	{hint.TaskAdd, "Add a copy…", "/send?do=add&share={1}&to={place}&ask=share&ask=to" + settings},
	{hint.TaskArchive, "Archive the task…", "/?do=archive&task={1}"},
	{hint.TaskCancel, "Cancel the run…", "/?do=cancel&task={1}"},
	{hint.TaskConflicts, "See the conflicting files", "/tasks/{1}/conflicts"},
	{hint.TaskDisable.Switch("--release"), "Disable and delete local snapshots…", "/?do=release&task={1}"},
	{hint.TaskDisable, "Disable the task…", "/?do=disable&task={1}"},
	{hint.TaskEdit.Help(), "See the tasks", "/send"},
	{hint.TaskEdit.Switch("--when-full"), "Make room…", editTask + "&ask=keep-at-least" + settings},
	{hint.TaskEdit.Switch("--keep-target"), "Change the history…", editTask + settings},
	{hint.TaskEdit.Switch("--keep-source"), "Change the history…", editTask + settings},
	{hint.TaskEdit.Switch("--ignore"), "Change the patterns…", editTask + settings},
	{hint.TaskEdit.Switch("--window"), "Change the time window…", editTask + settings},
	{hint.TaskEdit, "Change the settings…", editTask + settings},
	{hint.TaskEnable, "Enable the task…", "/?do=enable&task={1}"},
	{hint.TaskHistory, "See the history", "/tasks/{1}"},
	{hint.TaskList, "See the tasks", "/send"},
	{hint.TaskRun.Switch("--full"), "Copy everything again…", "/?do=run-full&task={1}"},
	{hint.TaskRun, "Copy now…", "/?do=run&task={1}"},
	{hint.TaskShow, "See the task", "/tasks/{1}"},

	{hint.ReceiveList, "See the copies here", "/receive"},
	{hint.ReplicaDelete, "Delete the copy…", "/receive/{1}?do=delete-replica"},
	{hint.ReplicaGuard, "Change the guard…", "/?do=guard&replica={1}&guard={2}"},
	{hint.ReplicaList.Switch("--from-disk"), "", ""},
	{hint.ReplicaList, "See the copies here", "/receive"},
	{hint.ReplicaRepair, "Repair…", "/?do=repair&replica={1}"},

	{hint.SnapshotDelete.Switch("--before"), "Delete old restore points…", "/?do=delete-older&share={1}&before={before}"},
	{hint.SnapshotDelete, "Delete the restore point…", "/?do=delete-snapshot&share={1}&snapshot={2}"},
	{hint.SnapshotDiff, Changes, "/files/changes?share={1}&from={2}"},
	{hint.SnapshotList, "See the restore points", "/snapshots?share={1}"},
	{hint.SnapshotPin, "Pin…", "/?do=pin&share={1}&snapshot={2}&for={for}&note={note}"},
	{hint.SnapshotUnpin, "Unpin…", "/?do=unpin&share={1}&snapshot={2}"},
}
