package main

// daemonDocs documents the commands for the daemon and its diagnostics.
var daemonDocs = map[string]commandDoc{
	"daemon": {
		summary: "Run the btrmesh daemon",
		details: "The systemd service normally runs this command. SIGHUP reloads the configuration file and applies " +
			"its log level and alerts. SIGUSR1 writes the status to the log.",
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
		group:   groupEveryDay,
		summary: "Show whether your shares are safe, or the copies of one share",
		details: "On a terminal it prints the verdict, one line per place and one entry per problem. With --verbose, or in a pipe, " +
			"it prints tables of all shares, tasks and replicas. If a share is named like an appliance, write POOL:SHARE.",
		examples: []string{"btrmesh status", "btrmesh status photos", "btrmesh status --check"},
	},

	"space": {
		group:   groupEveryDay,
		summary: "Show what uses the space, and how to free it",
		details: "It covers the local pools and the copies that other appliances keep for this one, and needs no quotas. " +
			"Sizes are estimates from a few seconds of sampling. With SHARE, it lists every way to free that share's space. " +
			"On a terminal, it then measures the history in each vault and the largest folders of SHARE, which takes longer. " +
			"A script gets those with --vault and --folder.",
		examples: []string{"btrmesh space", "btrmesh space photos", "sudo btrmesh space photos --folder ."},
	},
	"tidy": {
		summary: "Delete what ended failovers have left on this appliance",
		details: "It deletes the read-only shares that are live on another appliance again, with their local snapshots, and the " +
			"replicas that carried shares back. It keeps whatever is pinned or mounted. " +
			"It deletes a share that may have the only copy of a file only if you name it.",
		examples: []string{"sudo btrmesh tidy --dry-run"},
	},
	"purge": {
		summary: "Remove all of btrmesh's data from this appliance",
		details: "It removes the policies and grants, archives the tasks, and deletes .btrmesh with all snapshots and replicas from " +
			"each pool, including pinned ones. Shares and the copies on other appliances are not changed. " +
			"If it is interrupted, run it again.",
		examples: []string{"sudo btrmesh purge --dry-run", "sudo btrmesh purge"},
	},
	"doctor": {
		group:   groupEveryDay,
		summary: "Diagnose problems and suggest fixes",
		details: "With APPLIANCE, that appliance also runs checks from its side. The exit code is 12 if a check " +
			"fails.",
		examples: []string{"btrmesh doctor", "btrmesh doctor nas-b --only reach,clock"},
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

	"web": {group: groupSetUp, summary: "Configure access to the web UI"},
	"web setup": {
		summary: "Open the web UI to the network, and print a link that asks for a new password",
		details: "The link works once, within 15 minutes. It also replaces a forgotten password. " +
			"An address from the configuration file stays as it is.",
		examples: []string{"sudo btrmesh web setup"},
	},
	"web url": {
		summary:  "Print a single-use login link that is valid for one minute",
		details:  "For a loopback address, it also explains how to connect from another machine.",
		examples: []string{"sudo btrmesh web url"},
	},
	"web password": {
		summary:  "Set the password of the web UI",
		details:  "The password is read from the terminal or from stdin. All sessions are logged out.",
		examples: []string{"sudo btrmesh web password"},
	},
	"web listen": {
		summary: "Set the address of the web UI, or turn it off",
		details: "Set a password before you use an address that other machines can reach. " +
			"The command is refused if the configuration file sets web.listen.",
		examples: []string{"sudo btrmesh web listen 0.0.0.0:8485", "sudo btrmesh web listen off"},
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

	"alert": {group: groupSetUp, summary: "Set up, test or snooze alerts"},
	"alert add": {
		summary: "Add an alert channel",
		details: "KIND is ntfy, mail, telegram, gotify, slack, discord, teams, webhook or heartbeat. For mail, DESTINATION lists the " +
			"recipients, separated by commas. Otherwise it is a URL, such as https://ntfy.sh/TOPIC, https://HOST/message?token=TOKEN " +
			"for Gotify, or https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT.\n\n" +
			"Leave out the URL to keep it out of the shell history. It is then read from --file or stdin, like the password " +
			"of a mail server's user. Neither is shown again. A command channel can be set only in the configuration file.",
		examples: []string{
			"sudo btrmesh alert add ntfy",
			"sudo btrmesh alert add slack --file slack-url.txt",
			"sudo btrmesh alert add mail me@example.org --server smtp://me@mail.example.org:587",
		},
	},
	"alert list": {
		summary:  "List alert channels and snoozes",
		examples: []string{"btrmesh alert list"},
	},
	"alert remove": {
		summary:  "Remove an alert channel",
		details:  "A channel from the configuration file must be deleted there.",
		examples: []string{"sudo btrmesh alert remove ntfy-1"},
	},
	"alert report": {
		summary: "Send a daily or weekly summary to a channel",
		details: "PERIOD is daily, weekly or off. A report lists the open problems and each place's copies, free space and last check. " +
			"It is sent also when all is well.",
		examples: []string{"sudo btrmesh alert report ntfy-1 weekly"},
	},
	"alert snooze": {
		summary: "Silence alerts for a while",
		details: "The status does not change, and problems that still last are sent when the snooze ends. " +
			"The DURATION off ends the snooze that the flags select, or else all snoozes.",
		examples: []string{"sudo btrmesh alert snooze 14d --appliance nas-b", "sudo btrmesh alert snooze off"},
	},
	"alert test": {
		summary:  "Send a test alert through each configured channel",
		details:  "Also requests the heartbeat. Fails if any channel fails or none is configured.",
		examples: []string{"sudo btrmesh alert test", "sudo btrmesh alert test --report"},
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
	"generate systemd-disk": {
		summary:  "Print the systemd unit that copies to a disk when it is plugged in",
		details:  "Install it as /etc/systemd/system/btrmesh-disk@.service, and enable btrmesh-disk@LABEL.",
		examples: []string{"btrmesh generate systemd-disk"},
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
		examples: []string{"btrmesh help task add", "btrmesh help --all"},
	},
}
