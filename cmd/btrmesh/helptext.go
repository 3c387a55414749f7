package main

// commandDoc is the source of a command's help, manual page entry and reference entry.
type commandDoc struct {
	summary  string   // one line without a final period
	details  string   // optional paragraph
	examples []string // complete command lines; a group shows those of its subcommands
}

const (
	appSummary = "Keep read-only, up-to-date copies of btrfs shares on other appliances"

	appDetails = "An appliance is a machine that runs btrmesh, and paired appliances form a mesh. " +
		"A pool is a mounted btrfs file system, and a share is a writable subvolume in it. " +
		"A task replicates a share from its source to a target, where the copy is called a replica."

	pathSyntax = "A path is a real path or SHARE/PATH, where SHARE may be a replica such as photos@nas-a."

	timeSyntax = `A time is latest, 2026-12-22, "2026-12-22 14:00", yesterday, "3 days ago" or the name of a snapshot.`

	replicaSyntax = "REPLICA is SHARE@SOURCE, for example photos@nas-a. " +
		"If several pools hold a replica of that name, write SHARE@SOURCE:POOL."
)

// commandDocs documents every command, keyed by its path.
var commandDocs = map[string]commandDoc{
	"daemon": {
		summary: "Run the btrmesh daemon",
		details: "The systemd service normally runs this command. SIGHUP reloads the configuration file and applies " +
			"its log level. SIGUSR1 writes the status to the log.",
		examples: []string{"sudo btrmesh daemon --check", "sudo btrmesh daemon --name nas-a --pool tank=/mnt/tank"},
	},
	"init": {
		summary:  "Create the identity and configuration of this appliance",
		details:  "Running it again changes nothing.",
		examples: []string{"sudo btrmesh init --name nas-a"},
	},
	"demo": {
		summary:  "Run a demo with three daemons on temporary btrfs images",
		examples: []string{"sudo btrmesh demo", "sudo btrmesh demo --once --from /usr/share/doc"},
	},
	"status": {
		summary:  "Show shares, appliances, tasks, replicas and warnings",
		examples: []string{"btrmesh status", "btrmesh status --check"},
	},

	"cluster": {summary: "Inspect the whole mesh"},
	"cluster status": {
		summary:  "Show the status of the mesh (alias of status)",
		examples: []string{"btrmesh cluster status"},
	},
	"doctor": {
		summary: "Diagnose problems and suggest fixes",
		details: "With APPLIANCE, that appliance also runs checks from its side. The exit code is 12 if a check " +
			"fails.",
		examples: []string{"btrmesh doctor", "btrmesh doctor nas-b --only reach,clock"},
	},
	"ping": {
		summary:  "Measure latency or throughput to an appliance",
		examples: []string{"btrmesh ping nas-b", "sudo btrmesh ping nas-b --data"},
	},

	"service": {summary: "Turn replication on or off on this appliance"},
	"service on": {
		summary:  "Turn replication on",
		examples: []string{"sudo btrmesh service on"},
	},
	"service off": {
		summary:  "Stop starting runs and refuse incoming ones",
		details:  "The daemon keeps running.",
		examples: []string{"sudo btrmesh service off --now"},
	},

	"web": {summary: "Configure access to the web UI"},
	"web url": {
		summary:  "Print a single-use login link that is valid for one minute",
		examples: []string{"sudo btrmesh web url"},
	},
	"web password": {
		summary:  "Set the password of the web UI",
		details:  "The password is read from the terminal or from stdin. All sessions are logged out.",
		examples: []string{"sudo btrmesh web password"},
	},
	"web listen": {
		summary:  "Set the address of the web UI, or turn it off",
		details:  "Set a password before you use an address that other machines can reach.",
		examples: []string{"sudo btrmesh web listen 0.0.0.0:8485", "sudo btrmesh web listen off"},
	},

	"pair": {summary: "Add appliances to the mesh"},
	"pair invite": {
		summary:  "Create an invite and wait until it is used",
		details:  "Run the printed command on the other appliance. Each invite works once.",
		examples: []string{"sudo btrmesh pair invite", "sudo btrmesh pair invite --receive-into tank --quota 2T"},
	},
	"pair join": {
		summary:  "Join a mesh with an invite code",
		details:  "If CODE is -, the code is read from stdin.",
		examples: []string{"sudo btrmesh pair join - --at 192.168.1.10 --receive-into tank"},
	},
	"pair discover": {
		summary:  "Find appliances on the local network",
		details:  "The search takes 3 seconds. Use --timeout to choose from 1 to 30 seconds.",
		examples: []string{"btrmesh pair discover --timeout 10s"},
	},
	"pair list": {
		summary:  "List open invites",
		examples: []string{"btrmesh pair list"},
	},
	"pair revoke": {
		summary:  "Revoke an open invite",
		examples: []string{"sudo btrmesh pair revoke 3"},
	},

	"appliance": {summary: "Manage the members of the mesh"},
	"appliance list": {
		summary:  "List appliances",
		examples: []string{"btrmesh appliance list --all"},
	},
	"appliance show": {
		summary:  "Show the details of an appliance",
		examples: []string{"btrmesh appliance show nas-b"},
	},
	"appliance rename": {
		summary:  "Rename this appliance",
		details:  "Tasks and replicas keep their names.",
		examples: []string{"sudo btrmesh appliance rename nas-office"},
	},
	"appliance address": {
		summary:  "Add or remove an address of an appliance",
		details:  "ADDRESS is HOST or HOST:PORT. Only this appliance uses it.",
		examples: []string{"sudo btrmesh appliance address nas-b add nas-b.example.org:7945"},
	},
	"appliance lanes": {
		summary:  "Choose the transport for data sent to an appliance",
		details:  "Lanes are the connections that carry data. With auto, btrmesh uses QUIC unless TCP is faster.",
		examples: []string{"sudo btrmesh appliance lanes nas-b tcp"},
	},
	"appliance limit": {
		summary:  "Limit the total bandwidth to an appliance",
		details:  "RATE is in bytes per second and is shared by all runs.",
		examples: []string{"sudo btrmesh appliance limit nas-b 5M"},
	},
	"appliance remove": {
		summary: "Permanently remove an appliance from the mesh",
		details: "Its replicas are kept. To rejoin, it needs a new identity and a new invite.",
		examples: []string{
			"sudo btrmesh appliance remove nas-c --dry-run",
			"sudo btrmesh appliance remove nas-c --lost",
		},
	},
	"appliance replace": {
		summary: "Give the replicas of a lost appliance to its successor",
		details: "Run it on each appliance that holds such replicas. It removes OLD from the mesh. Without NEW, it prints " +
			"an invite and waits for the successor, which may have the old name.",
		examples: []string{"sudo btrmesh appliance replace nas-a nas-c"},
	},
	"recover": {
		summary:  "Restore all shares and tasks of the appliance that this one replaces",
		details:  "It overwrites nothing. Repeat it to continue after an interruption.",
		examples: []string{"sudo btrmesh recover --dry-run"},
	},
	"appliance site": {
		summary:  "Show or name the location of this appliance",
		details:  "Policies prefer targets at other sites.",
		examples: []string{"sudo btrmesh appliance site office"},
	},
	"appliance drain": {
		summary:  "Move the copies of local shares away from an appliance",
		details:  "Replacement copies are made first. Nothing is deleted.",
		examples: []string{"sudo btrmesh appliance drain nas-b"},
	},
	"appliance keep": {
		summary: "Keep trusting an appliance that other members remove",
		details: "This affects only this appliance. If a cloned machine uses the key of this appliance, give the " +
			"name of this appliance to mark it as the original.",
		examples: []string{"sudo btrmesh appliance keep nas-c"},
	},

	"pool": {summary: "Manage btrfs file systems and access to them"},
	"pool list": {
		summary:  "List pools",
		examples: []string{"btrmesh pool list --all"},
	},
	"pool allow": {
		summary:  "Allow an appliance to replicate into a pool",
		details:  "Run it on the target. Limits that you omit keep their values.",
		examples: []string{"sudo btrmesh pool allow tank nas-a --quota 2T --min-keep 30d"},
	},
	"pool deny": {
		summary:  "Revoke an appliance's access to a pool",
		details:  "Its transfers into the pool stop. Its replicas are kept.",
		examples: []string{"sudo btrmesh pool deny tank nas-a"},
	},
	"pool adopt": {
		summary:  "Accept a moved or replacement disk as a pool",
		details:  "Use it when another appliance used the disk last, or when the disk replaces a lost one.",
		examples: []string{"sudo btrmesh pool adopt tank"},
	},

	"share": {summary: "Inspect shares, the writable subvolumes of pools"},
	"share list": {
		summary:  "List shares and their targets",
		examples: []string{"btrmesh share list --on nas-b"},
	},

	"policy": {summary: "Keep a number of copies of many shares automatically"},
	"policy add": {
		summary:  "Add a policy and create its tasks",
		details:  "Give --all or --share, --copies or --to, and --every, --at or --schedule.",
		examples: []string{"sudo btrmesh policy add everything --all --copies 2 --every 5m"},
	},
	"policy list": {
		summary:  "List policies",
		examples: []string{"btrmesh policy list"},
	},
	"policy show": {
		summary:  "Show the copies of each share, and the skipped shares",
		examples: []string{"btrmesh policy show everything"},
	},
	"policy edit": {
		summary:  "Change a policy and its tasks",
		details:  "Tasks that it no longer needs for a share or named target are archived.",
		examples: []string{"sudo btrmesh policy edit everything --exclude scratch"},
	},
	"policy enable": {
		summary:  "Enable a policy and its tasks",
		examples: []string{"sudo btrmesh policy enable everything"},
	},
	"policy disable": {
		summary:  "Disable a policy and its tasks",
		examples: []string{"sudo btrmesh policy disable everything"},
	},
	"policy remove": {
		summary:  "Remove a policy and archive its tasks",
		details:  "Replicas and snapshots are kept.",
		examples: []string{"sudo btrmesh policy remove everything"},
	},
	"export": {
		summary:  "Print the policies, tasks and grants as TOML",
		examples: []string{"btrmesh export"},
	},
	"apply": {
		summary:  "Add or change policies, tasks and grants from a TOML file",
		details:  "FILE has the format of btrmesh export, or is - for stdin. Nothing is removed.",
		examples: []string{"sudo btrmesh apply nas-a.toml --dry-run"},
	},

	"task": {summary: "Manage the tasks that replicate shares from this appliance"},
	"task add": {
		summary: "Replicate a share to another appliance or pool",
		details: "The target must grant access first; see btrmesh pool allow. Give --to or --local-only, " +
			"and one of --every, --at and --schedule.",
		examples: []string{
			"sudo btrmesh task add photos --to nas-b --pool tank --every 5m",
			"sudo btrmesh task add documents --to nas-b --at 02:00",
			"sudo btrmesh task add scratch --local-only --every 1h",
		},
	},
	"task list": {
		summary:  "List tasks",
		examples: []string{"btrmesh task list --late"},
	},
	"task show": {
		summary:  "Show the details of a task",
		examples: []string{"btrmesh task show photos-nas-b"},
	},
	"task edit": {
		summary: "Change the settings of a task",
		details: "Settings that you omit keep their values. The defaults apply only to new tasks.",
		examples: []string{
			"sudo btrmesh task edit photos-nas-b --keep-target last=24,daily=30,monthly=12",
			"sudo btrmesh task edit photos-nas-b --window 22:00-06:00,outside=2M",
		},
	},
	"task enable": {
		summary:  "Enable a task",
		examples: []string{"sudo btrmesh task enable photos-nas-b"},
	},
	"task disable": {
		summary:  "Disable a task",
		details:  "The replica and the history are kept. Tasks cannot be deleted.",
		examples: []string{"sudo btrmesh task disable photos-nas-b"},
	},
	"task rename": {
		summary:  "Rename a task",
		details:  "Its history, snapshots and replica stay with it.",
		examples: []string{"sudo btrmesh task rename photos-nas-b photos-offsite"},
	},
	"task archive": {
		summary:  "Stop a task and hide it from lists",
		details:  "Its history, snapshots and replica are kept. btrmesh task enable brings it back.",
		examples: []string{"sudo btrmesh task archive photos-nas-b"},
	},
	"task run": {
		summary:  "Run a task now",
		examples: []string{"sudo btrmesh task run photos-nas-b --wait"},
	},
	"task handover": {
		summary: "Prepare a planned failover without losing writes",
		details: "Makes the share read-only, sends its last changes and disables the task. Afterwards, run btrmesh " +
			"replica promote on the target.",
		examples: []string{"sudo btrmesh task handover photos-nas-b"},
	},
	"task takeback": {
		summary:  "Undo a handover before the replica is promoted",
		examples: []string{"sudo btrmesh task takeback photos-nas-b"},
	},
	"task restore": {
		summary:  "Restore a snapshot as a new share on the source",
		details:  "The snapshot is fetched from the target if the source no longer has it.",
		examples: []string{"sudo btrmesh task restore photos-nas-b --as photos-restored"},
	},
	"task cancel": {
		summary:  "Cancel the current run or restore of a task",
		details:  "The next run resumes from the last checkpoint.",
		examples: []string{"sudo btrmesh task cancel photos-nas-b"},
	},
	"task conflicts": {
		summary:  "List local changes that a promoted replica lacks",
		details:  "Run it on the old source after a failover.",
		examples: []string{"sudo btrmesh task conflicts photos-nas-b"},
	},
	"task history": {
		summary:  "List the runs of a task",
		examples: []string{"btrmesh task history photos-nas-b --failed"},
	},

	"snapshot": {summary: "List, create, pin, compare and delete snapshots"},
	"snapshot list": {
		summary: "Show where each snapshot is, why it is kept and what changed",
		details: "SHARE is a share or task on the source, or a replica on the target. FILES counts added (+), " +
			"modified (~) and deleted (-) files.",
		examples: []string{"btrmesh snapshot list photos", "btrmesh snapshot list photos@nas-a"},
	},
	"snapshot create": {
		summary:  "Take a snapshot now and send it",
		examples: []string{"sudo btrmesh snapshot create photos --pin --note before-upgrade"},
	},
	"snapshot pin": {
		summary:  "Protect a snapshot on this appliance from deletion",
		details:  "SNAPSHOT is a name, or a time such as latest, yesterday or 2026-12-22.",
		examples: []string{"sudo btrmesh snapshot pin photos@nas-a yesterday --for 90d"},
	},
	"snapshot unpin": {
		summary:  "Remove the pins of a snapshot on this appliance",
		examples: []string{"sudo btrmesh snapshot unpin photos@nas-a 20261222T140000Z"},
	},
	"snapshot delete": {
		summary:  "Delete snapshots on this appliance",
		details:  "Pinned and mounted snapshots are kept, and so is the one that the next run needs.",
		examples: []string{"sudo btrmesh snapshot delete photos@nas-a --before 2026-10-01 --dry-run"},
	},
	"receive": {summary: "Inspect incoming replication"},
	"receive list": {
		summary:  "List local replicas and the tasks that update them",
		examples: []string{"btrmesh receive list"},
	},
	"receive history": {
		summary:  "List the runs that a replica received",
		examples: []string{"btrmesh receive history photos@nas-a --since 7d"},
	},

	"file": {
		summary: "Find and restore files from snapshots",
		details: "On the source, these commands search the local snapshots and every target. " + pathSyntax,
	},
	"file versions": {
		summary:  "List the versions of a file, even a deleted one",
		details:  "Each version appears once, with the newest snapshot that has it. " + pathSyntax,
		examples: []string{"sudo btrmesh file versions /tank/photos/beach.jpg"},
	},
	"file ls": {
		summary:  "List a directory as it was, or its deleted entries",
		details:  pathSyntax + " " + timeSyntax,
		examples: []string{"sudo btrmesh file ls photos/2026 --at yesterday", "sudo btrmesh file ls photos --deleted"},
	},
	"file find": {
		summary: "Search all snapshots for a name",
		details: "PATTERN is part of a name or a quoted shell pattern; case is ignored. " +
			"Give SHARE/DIR to search only that directory.",
		examples: []string{"sudo btrmesh file find photos beach"},
	},
	"file restore": {
		summary: "Restore a file or directory",
		details: "Nothing changes at the destination until all data has arrived. Overwriting a directory keeps " +
			"the files that the snapshot does not have. " + pathSyntax + " " + timeSyntax,
		examples: []string{
			"sudo btrmesh file restore /tank/photos/beach.jpg",
			"sudo btrmesh file restore photos/2026 --at 2026-12-22 --to /tank/photos/2026-old",
			"sudo btrmesh file restore photos/beach.jpg --from-disk /mnt/backup --to /root/",
		},
	},
	"snapshot diff": {
		summary:  "List the paths that were added, modified or deleted",
		details:  "A and B are times. B defaults to the live share, or on a target to the newest snapshot. " + timeSyntax,
		examples: []string{"sudo btrmesh snapshot diff photos yesterday"},
	},
	"replica": {summary: "Inspect, verify and restore replicas"},
	"replica list": {
		summary:  "List replicas",
		examples: []string{"btrmesh replica list --on nas-b"},
	},
	"replica snapshots": {
		summary:  "List the snapshots of a replica",
		examples: []string{"btrmesh replica snapshots photos@nas-a"},
	},
	"replica path": {
		summary:  "Print the directory of a snapshot, to copy files from it",
		examples: []string{"btrmesh replica path photos@nas-a", "btrmesh replica path photos@nas-a:tank"},
	},
	"replica restore": {
		summary: "Restore a snapshot as a new share on the target",
		details: "Replication continues unaffected.",
		examples: []string{
			"sudo btrmesh replica restore photos@nas-a --as photos-restored",
			"sudo btrmesh replica restore photos@nas-a --test",
		},
	},
	"replica promote": {
		summary:  "Fail over: turn a replica into the live share",
		details:  "Afterwards, runs from the old source are refused.",
		examples: []string{"sudo btrmesh replica promote photos@nas-a"},
	},
	"replica reverse": {
		summary:  "Replicate a promoted share to its old source",
		details:  "The old share is not changed. The data arrives next to it as a replica.",
		examples: []string{"sudo btrmesh replica reverse photos@nas-a --every 5m"},
	},
	"replica delete": {
		summary:  "Permanently delete a replica and all its snapshots",
		examples: []string{"sudo btrmesh replica delete photos@nas-a --dry-run"},
	},
	"replica acknowledge": {
		summary:  "End the warning about a mass change",
		details:  "Run it on the target. The snapshot from before the change stays pinned for its 30 days.",
		examples: []string{"sudo btrmesh replica acknowledge photos@nas-a"},
	},
	"replica repair": {
		summary:  "Fetch the damaged parts of a replica from its source",
		details:  "It verifies the newest snapshot and adds a corrected copy. Existing snapshots are not changed.",
		examples: []string{"sudo btrmesh replica repair photos@nas-a"},
	},
	"replica verify": {
		summary:  "Check that a replica is intact",
		details:  "Without --deep, it checks only that each snapshot is read-only and has the recorded UUID.",
		examples: []string{"btrmesh replica verify photos@nas-a --deep"},
	},
	"history": {
		summary:  "List sent and received runs of all tasks",
		examples: []string{"btrmesh history --all --failed --since 24h"},
	},
	"events": {
		summary:  "List events since the daemon started",
		examples: []string{"btrmesh events --follow --type run"},
	},

	"notice": {summary: "List and dismiss notices"},
	"notice list": {
		summary:  "List notices, including dismissed ones",
		examples: []string{"btrmesh notice list"},
	},
	"notice dismiss": {
		summary:  "Hide a notice until its text changes",
		examples: []string{"sudo btrmesh notice dismiss pool.folders tank"},
	},
	"alert": {summary: "Test alert notifications"},
	"alert test": {
		summary:  "Send a test alert through each configured channel",
		details:  "Also requests the heartbeat. Fails if any channel fails or none is configured.",
		examples: []string{"sudo btrmesh alert test"},
	},
	"metrics": {
		summary: "Print Prometheus metrics",
		details: "To serve them over HTTP, set metrics.listen in the configuration file.",
		examples: []string{
			"btrmesh metrics",
			"sudo btrmesh metrics --write /var/lib/prometheus/node-exporter/btrmesh.prom",
		},
	},

	"state": {summary: "Check, back up and restore the daemon's database"},
	"state check": {
		summary:  "Check the database for damage",
		examples: []string{"btrmesh state check"},
	},
	"state backup": {
		summary:  "Back up members, grants, tasks and settings",
		details:  "The history is not included. If FILE is -, the backup goes to stdout.",
		examples: []string{"sudo btrmesh state backup nas-a.backup --with-key"},
	},
	"state restore": {
		summary:  "Restore a backup into an empty state directory",
		details:  "Run it before you start the daemon.",
		examples: []string{"sudo btrmesh state restore nas-a.backup"},
	},

	"generate": {summary: "Print files for a manual installation"},
	"generate completion": {
		summary:  "Print a shell completion script",
		examples: []string{"btrmesh generate completion bash"},
	},
	"generate samba": {
		summary:  "Print the set-up for Previous Versions of a share or replica in Windows",
		examples: []string{"btrmesh generate samba photos"},
	},
	"generate man": {
		summary:  "Print the manual page btrmesh(8)",
		examples: []string{"btrmesh generate man"},
	},
	"generate config": {
		summary:  "Print a sample configuration file",
		details:  "Install it as /etc/btrmesh/config.toml.",
		examples: []string{"btrmesh generate config"},
	},
	"generate systemd": {
		summary:  "Print the systemd unit",
		details:  "Install it as /etc/systemd/system/btrmesh.service.",
		examples: []string{"btrmesh generate systemd"},
	},
	"generate sysctl": {
		summary:  "Print sysctl settings for larger socket buffers",
		details:  "Install them as /etc/sysctl.d/60-btrmesh.conf.",
		examples: []string{"btrmesh generate sysctl"},
	},
	"generate sysusers": {
		summary:  "Print the definitions of the btrmesh and btrmesh-admin groups",
		details:  "Install them as /etc/sysusers.d/btrmesh.conf.",
		examples: []string{"btrmesh generate sysusers"},
	},
	"generate firewalld": {
		summary:  "Print a firewalld service",
		details:  "Install it as /etc/firewalld/services/btrmesh.xml.",
		examples: []string{"btrmesh generate firewalld"},
	},
	"generate ufw": {
		summary:  "Print a ufw application profile",
		details:  "Install it as /etc/ufw/applications.d/btrmesh.",
		examples: []string{"btrmesh generate ufw"},
	},
	"generate alerts": {
		summary:  "Print Prometheus alerting rules",
		examples: []string{"btrmesh generate alerts"},
	},
	"generate grafana": {
		summary:  "Print a Grafana dashboard",
		examples: []string{"btrmesh generate grafana"},
	},

	"debug": {summary: "Collect diagnostics, or send and receive without the daemon"},
	"debug send": {
		summary:  "Write the stream of a read-only snapshot, like btrfs send",
		examples: []string{"sudo btrmesh debug send /mnt/tank/tuesday -p /mnt/tank/monday -f tuesday.stream"},
	},
	"debug receive": {
		summary:  "Create read-only snapshots from a stream, like btrfs receive",
		examples: []string{"sudo btrmesh debug receive /mnt/backup -f tuesday.stream"},
	},
	"debug bundle": {
		summary:  "Collect diagnostics for a bug report",
		details:  "The archive omits secrets but contains the names of shares and appliances.",
		examples: []string{"sudo btrmesh debug bundle -o report.tar.gz"},
	},
	"version": {
		summary:  "Show the version",
		examples: []string{"btrmesh version", "btrmesh version --all"},
	},
	"help": {
		summary:  "Show help for a command",
		examples: []string{"btrmesh help task add"},
	},
}
