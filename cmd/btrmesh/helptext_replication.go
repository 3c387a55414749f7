package main

// replicationDocs documents the commands for policies, tasks and runs.
var replicationDocs = map[string]commandDoc{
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
		summary:  "Print the policies, tasks, grants and trusted holders as TOML",
		examples: []string{"btrmesh export"},
	},

	"apply": {
		summary:  "Add or change policies, tasks, grants and trust from a TOML file",
		details:  "FILE has the format of btrmesh export, or is - for stdin. It never asks, so use --dry-run to see what shorter rules delete.",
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
		summary: "Run a task now",
		details: "It also runs the tasks that send nested subvolumes to the same pool. With --wait, it fails if any run fails. " +
			"It does not wait for a nested subvolume whose own window is closed.",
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
		details:  "By default it uses the newest intact snapshot, whether that is local, on a target or relayed.",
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

	"receive": {summary: "Inspect incoming replication"},
	"receive list": {
		prefer:   "replica list",
		summary:  "List local replicas and the tasks that update them",
		examples: []string{"btrmesh receive list"},
	},
	"receive history": {
		summary:  "List the runs that a replica received",
		examples: []string{"btrmesh receive history photos@nas-a --since 7d"},
	},

	"history": {
		summary:  "List sent and received runs of all tasks",
		examples: []string{"btrmesh history --all --failed --since 24h", "btrmesh history --totals month"},
	},
}
