package remedy

// route leads from a command to the page that does the same.
type route struct {
	command string // its name, and optionally one flag that it must have
	label   string // empty for a command that needs a terminal
	// url may contain {1} and {2} for operands, {*} for all of them on separate lines, and {NAME} for the
	// value of a flag.
	url string
}

// Labels of the remedies for a mass change.
const (
	Changes     = "See what changed"
	RollBackTo  = "Roll back to it…"
	Acknowledge = "This was me…"
	Routine     = "This is normal for this share…"
)

// Labels of the remedies that a page shows only once.
const (
	Dismiss = "Dismiss…"
	Recover = "Recover…"
)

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

// newVault is the route of step.AddNewVault.
var newVault = route{"vault add", "Add a new vault…", "/places?do=add-vault&name={1}&location={2}" + byLocation}

// usedVault is the route of step.UseVaultAgain.
var usedVault = route{"vault add", "Use it again…", "/places?do=reuse-vault&location={2}"}

// routes is searched in order.
var routes = []route{
	{"status", Overview, "/"},
	{"sync --to", "Sync now…", "/?do=sync&to={to}"},
	{"sync", "Sync now…", "/?do=sync"},
	{"service on", "Turn replication on…", "/?do=service&on=yes"},
	{"space", "See what uses the space", "/space"},
	{"doctor", "Run the checks", "/doctor"},
	{"ping", "Check the connection", "/doctor"},
	{"history", "See the history", "/activity"},
	{"notice dismiss", Dismiss, "/?do=dismiss&code={1}&subject={2}"},
	{"notice list", "See dismissed notices", "/doctor"},
	{"version", "See the appliances", "/appliances"},
	{"share forget", "Forget the share…", "/shares?do=forget-share&share={1}"},
	{"tidy", "Tidy up…", "/places?do=tidy&shares={*}"},
	{"share list", "See the shares", "/shares"},
	{"share convert", "Turn it into a share…", "/?do=convert&folder={1}"},
	{"protect --exclude", "See the policies", "/policies"},
	{"protect --share", "Protect…", "/?do=protect&pattern={share}"},
	{"protect --policy", "Protect…", "/?do=protect&to={to}&every={every}&policy={policy}"},
	{"protect --to", "Protect shares…", "/?do=protect&share={*}&to={to}&every={every}"},
	{"protect", "Protect…", "/?do=protect&share={*}"},

	{"acknowledge --newer-work", "Give it up…", "/?do=acknowledge-newer&from={from}"},
	{"acknowledge --routine", Routine, "/?do=routine&from={from}&only={*}"},
	{"acknowledge", Acknowledge, "/?do=acknowledge-all&from={from}&only={*}"},
	{"rollback --before-alarm", "Roll back…", "/?do=rollback&state=alarm&shares={*}"},
	{"rollback --undo", "Undo rollback…", "/?do=rollback&state=undo&shares={*}"},
	{"rollback --resume", "Finish the rollback…", "/?do=rollback&state=resume&shares={*}"},
	{"rollback --to", RollBackTo, "/?do=rollback&state=time&to={to}&shares={*}"},
	{"handover --for-good", "Leave for good…", "/?do=leave-shares&to={to}&shares={*}"},
	{"handover", "Hand over…", "/?do=handover-shares&to={to}&shares={*}"},
	{"failover --undo", "Undo failover…", "/?do=undo-failover&from={from}&shares={*}"},
	{"failover", "Fail over…", "/?do=failover&from={from}&shares={*}" + tolerance},
	{"failback", "Fail back…", "/?do=failback&from={from}&shares={*}" + tolerance},
	{"recover --test", "Test a recovery…", "/?do=test-recovery&place={from}"},
	{"recover --from", "Recover from it…", "/?do=recover-vault&location={from}" + byLocation},
	{"recover", Recover, "/?do=recover&pool={pool}&shares={*}" + tolerance},

	{"alert add", "Set up alerts", "/alerts"},
	{"alert test", "Send a test alert…", "/alerts?do=test-alert"},
	{"alert", "See the alerts", "/alerts"},
	{"web", "Open Access", "/access"},

	{"appliance keep", "Keep the appliance…", "/appliances?do=keep&appliance={1}"},
	{"appliance remove --forget", "Forget the appliance…", "/?do=forget-appliance&appliance={1}"},
	{"appliance remove", "Remove the appliance…", "/appliances?do=remove&appliance={1}&lost={lost}"},
	{"appliance replace", "Name its successor…", "/appliances?do=replace"},
	{"appliance trust", "Trust it…", "/?do=trust&appliance={1}"},
	{"appliance drain --undo", "Stop moving its copies…", "/?do=drain&undo=yes&appliance={1}"},
	{"appliance limit", "Limit the speed…", "/places?do=limit&appliance={1}&bwlimit={2}"},
	{"appliance list", "See the appliances", "/appliances"},
	{"appliance show", "See the appliances", "/appliances"},
	{"appliance address", "", ""},
	{"appliance lanes", "", ""},
	{"appliance rename", "", ""},
	{"gateway on", "Turn the gateway on…", "/gateways?do=gateway-on"},
	{"gateway invite", "Invite to the gateway…", "/gateways?do=invite-client"},
	{"gateway leave", "Stop using the gateway…", "/gateways?do=leave-gateway&gateway={1}"},
	{"gateway", "See the gateways", "/gateways"},
	{"guest limit", "Change the limits…", "/guests?do=limit-guest&guest={1}"},
	{"guest end", "End the access…", "/guests?do=end-guest&guest={1}"},
	{"guest", "See the guests", "/guests"},
	{"vault host", "Host a vault…", "/guests?do=host-vault&directory={1}&quota={quota}&min-keep={min-keep}"},

	{"pair invite", "Invite…", "/appliances?do=invite"},
	{"pair join", "Join…", "/appliances?do=join"},
	{"pair", "See the appliances", "/appliances"},

	{"pool allow", "Change the access…", "/pools?do=allow&pool={1}&appliance={2}&quota={quota}&add-share={add-share}"},
	{"pool adopt --copied", "Continue the copied shares…", "/?do=adopt&pool={1}&copied=yes"},
	{"pool adopt", "Use this disk…", "/?do=adopt&pool={1}"},
	{"pool deny", "End the access…", "/pools?do=deny&pool={1}&appliance={2}"},
	{"pool forget", "Remove the disk…", "/?do=forget-pool&pool={1}"},
	{"pool list", "See the places", "/places"},

	{"vault add --help", "Add a place…", "/places?do=add-place"},
	{"vault add NAME", "Add a vault…", "/places?do=add-vault&location={1}" + byLocation},
	{"vault add OTHER-NAME", "Add it under another name…", "/places?do=add-vault&location={1}&take-over={take-over}" + byLocation},
	{"vault add --take-over", "Take the vault over…", "/vaults/{1}?do=change-vault&location={2}&take-over=yes" + byLocation},
	{"vault add", "Change credentials or location…", "/vaults/{1}?do=change-vault&location={2}" + byLocation},
	{"vault check --cancel", "Stop the check…", "/vaults/{1}?do=stop-vault"},
	{"vault check", "Check the vault…", "/vaults/{1}?do=check-vault&read-data={read-data}"},
	{"vault confirm", "Confirm the key…", "/vaults/{1}?do=confirm-vault"},
	{"vault limit", "Limit the speed…", "/vaults/{1}?do=limit-vault&bwlimit={2}"},
	{"vault list", "See the places", "/places"},
	{"vault prune --cancel", "Stop the prune…", "/vaults/{1}?do=stop-vault"},
	{"vault prune", "Prune the vault…", "/vaults/{1}?do=prune-vault&dry-run={dry-run}"},
	{"vault rekey", "Replace the key…", "/vaults/{1}?do=rekey-vault"},
	{"vault remove", "Remove the vault…", "/?do=remove-vault&vault={1}"},
	{"vault sheet", "Show the recovery sheet", "/vaults/{1}/sheet"},
	{"vault unlock", "Unlock the vault…", "/vaults/{1}?do=unlock-vault"},

	{"policy add --share", "Protect…", "/?do=protect&share={share}&every={every}"},
	{"policy add", "Add a policy…", "/policies?do=add-policy"},
	{"policy edit --help", "See the policies", "/policies"},
	{"policy edit --when-full", "Make room…", editPolicy + "&ask=keep-at-least" + settings},
	{"policy edit --keep-target", "Change the history…", editPolicy + settings},
	{"policy edit --ignore", "Change the patterns…", editPolicy + settings},
	{"policy edit --exclude", "Leave the share out…", editPolicy + settings},
	{"policy edit --copies", "Choose other places…", editPolicy + "&targets.mode=any&ask=targets" + settings},
	{"policy edit --to", "Change the places…", editPolicy + settings},
	{"policy edit", "Change the policy…", editPolicy + settings},
	{"policy enable", "Enable the policy…", "/?do=switch-policy&on=yes&policy={1}"},
	{"policy show", "See the policy", "/policies/{1}"},
	{"policy list", "See the policies", "/policies"},

	{"task add --local-only", "Keep local snapshots…", "/send?do=add-local&share={1}&ask=share" + settings},
	{"task add", "Add a copy…", "/tasks/new?share={1}&to={place}&ask=share&ask=to" + settings},
	{"task archive", "Archive the task…", "/?do=archive&task={1}"},
	{"task cancel", "Cancel the run…", "/?do=cancel&task={1}"},
	{"task conflicts", "See the conflicting files", "/tasks/{1}/conflicts"},
	{"task disable --release", "Disable and delete local snapshots…", "/?do=release&task={1}"},
	{"task disable", "Disable the task…", "/?do=disable&task={1}"},
	{"task edit --help", "See the tasks", "/send"},
	{"task edit --when-full", "Make room…", editTask + "&ask=keep-at-least" + settings},
	{"task edit --keep-target", "Change the history…", editTask + settings},
	{"task edit --keep-source", "Change the history…", editTask + settings},
	{"task edit --ignore", "Change the patterns…", editTask + settings},
	{"task edit --window", "Change the time window…", editTask + settings},
	{"task edit", "Change the settings…", editTask + settings},
	{"task enable", "Enable the task…", "/?do=enable&task={1}"},
	{"task handover", "Hand over…", "/?do=handover&task={1}"},
	{"task history", "See the history", "/tasks/{1}"},
	{"task list", "See the tasks", "/send"},
	{"task restore", "Restore as a new share…", "/?do=restore-task&task={1}&snapshot={snapshot}&as={as}" + tolerance},
	{"task run --full", "Copy everything again…", "/?do=run-full&task={1}"},
	{"task run", "Copy now…", "/?do=run&task={1}"},
	{"task show", "See the task", "/tasks/{1}"},
	{"task takeback", "Take back…", "/?do=takeback&task={1}"},

	{"receive list", "See the copies here", "/receive"},
	{"replica acknowledge", Acknowledge, "/?do=acknowledge&replica={1}&alarm={2}"},
	{"replica delete", "Delete the copy…", "/receive/{1}?do=delete-replica"},
	{"replica guard", "Change the guard…", "/?do=guard&replica={1}&guard={2}"},
	{"replica list --from-disk", "", ""},
	{"replica list", "See the copies here", "/receive"},
	{"replica promote", "Make the copy live…", "/receive/{1}?do=promote&as={as}" + tolerance},
	{"replica repair", "Repair…", "/?do=repair&replica={1}"},
	{"replica restore --test", "Choose a copy to test", "/receive"},
	{"replica restore", "Restore as a new share…", "/receive/{1}?do=restore&snapshot={snapshot}&as={as}" + tolerance},
	{"replica reverse", "Send it back…", "/receive/{1}?do=reverse&every={every}"},
	{"replica snapshots", "See the restore points", "/snapshots?share={1}"},
	{"replica verify --cancel", "", ""},
	{"replica verify", "Verify…", "/?do=compare&replica={1}"},

	{"snapshot acknowledge", Acknowledge, "/?do=acknowledge-snapshot&share={1}&snapshot={2}"},
	{"snapshot delete --before", "Delete old restore points…", "/?do=delete-older&share={1}&before={before}"},
	{"snapshot delete", "Delete the restore point…", "/?do=delete-snapshot&share={1}&snapshot={2}"},
	{"snapshot diff", Changes, "/files/changes?share={1}&from={2}"},
	{"snapshot list", "See the restore points", "/snapshots?share={1}"},
	{"snapshot pin", "Pin…", "/?do=pin&share={1}&snapshot={2}&for={for}&note={note}"},
	{"snapshot unpin", "Unpin…", "/?do=unpin&share={1}&snapshot={2}"},
}
