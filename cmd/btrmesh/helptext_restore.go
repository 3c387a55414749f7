package main

// restoreDocs documents the commands for snapshots, files and replicas.
var restoreDocs = map[string]commandDoc{
	"rollback": {
		group:   groupGetBack,
		summary: "Return shares or folders to an earlier time, in place",
		details: "Files that the snapshot lacks are removed, and unchanged files are not touched. The present state is pinned first. " +
			"Nested subvolumes are included. Stop the programs that write to the shares beforehand. " +
			"For one folder, give SHARE/PATH or its absolute path; the rest of the share stays as it is and may remain in use.",
		examples: []string{
			"sudo btrmesh rollback photos --to yesterday", "sudo btrmesh rollback --before-alarm", "sudo btrmesh rollback photos --undo",
			"sudo btrmesh rollback photos/2026 --to yesterday",
		},
	},
	"failover": {
		group:   groupGetBack,
		summary: "Make the copies of another appliance's shares live here",
		details: "Run it on the appliance that has the copies. The shares are then replicated back. If the other appliance " +
			"still works, run handover there first.",
		examples: []string{"sudo btrmesh failover --all --from nas-a", "sudo btrmesh failover --all --from nas-a --undo"},
	},
	"handover": {
		group:   groupGetBack,
		summary: "Stop writes and send the last changes, before a failover or failback",
		details: "Run it on the appliance that has the live shares. It waits while a program has a file open for writing. " +
			"Until the other appliance takes over, task takeback undoes it.",
		examples: []string{"sudo btrmesh handover --all --to nas-a", "sudo btrmesh handover --all --to nas-b --for-good"},
	},
	"failback": {
		group:   groupGetBack,
		summary: "Take shares back after a failover, with their tasks and history",
		details: "Run it on the original appliance, after a handover on the other one. The original shares are updated in place, " +
			"and their present state is pinned first.",
		examples: []string{"sudo btrmesh failback --all --from nas-b"},
	},
	"recover": {
		group:   groupGetBack,
		summary: "Restore the shares of a dead disk or a lost appliance",
		details: "It shows its plan and overwrites no file. With names, it restores only those shares, in that order. " +
			"Repeat it to continue after an interruption.\n\n" +
			"With --from, it first takes over a vault or backup disk, or pairs with the appliance that has the copies. " +
			"A vault needs its recovery key, and the appliance that wrote it then stops doing so.\n\n" +
			"--test takes nothing over, and needs free space for the largest share. With it, --from may also name one place of this appliance.",
		examples: []string{"sudo btrmesh recover --dry-run", "sudo btrmesh recover --from /mnt/usb/vault", "sudo btrmesh recover --test"},
	},

	"snapshot": {group: groupEveryDay, summary: "List, create, pin, compare and delete snapshots"},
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
		examples: []string{"sudo btrmesh snapshot pin photos latest --with-copies", "sudo btrmesh snapshot pin photos@nas-a yesterday --for 90d"},
	},
	"snapshot unpin": {
		summary:  "Remove the pins of a snapshot on this appliance",
		examples: []string{"sudo btrmesh snapshot unpin photos@nas-a 20261222T140000Z"},
	},
	"snapshot acknowledge": {
		summary: "End the alarm of a snapshot on this appliance",
		details: "A snapshot is kept and reported if a mass change followed it, or if a restore left out its newer work. " +
			"Restore what you need from it first. SNAPSHOT may be omitted if there is only one alarm.",
		examples: []string{"sudo btrmesh snapshot acknowledge photos@nas-a 20261222T140000Z"},
	},
	"snapshot delete": {
		summary:  "Delete snapshots on this appliance",
		details:  "Pinned and mounted snapshots are kept, and so is the one that the next run needs.",
		examples: []string{"sudo btrmesh snapshot delete photos@nas-a --before 2026-10-01 --dry-run"},
	},
	"snapshot diff": {
		summary:  "List the paths that were added, modified or deleted",
		details:  "A and B are times. B defaults to the live share, or on a target to the newest snapshot. " + timeSyntax,
		examples: []string{"sudo btrmesh snapshot diff photos yesterday"},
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
		summary: "List a directory as it was, or its deleted entries",
		details: "Without DIR, --deleted lists the deletions of the last 30 days in all shares. " + pathSyntax + " " + timeSyntax,
		examples: []string{
			"sudo btrmesh file ls photos/2026 --at yesterday", "sudo btrmesh file ls photos --deleted", "sudo btrmesh file ls --deleted",
			"sudo btrmesh file ls photos --from /mnt/usb/vault",
		},
	},
	"file find": {
		summary: "Search all shares and snapshots for a name",
		details: "Each WORD is part of a name or a quoted shell pattern; order and case are ignored. One must match the file's name, " +
			"and the others may match its folders. If the first of two arguments is a share or SHARE/DIR, only that is searched, " +
			"for the second as a whole.",
		examples: []string{"sudo btrmesh file find tax 2025", "sudo btrmesh file find photos beach"},
	},
	"file test": {
		summary: "Restore one file from a copy and compare it with the original",
		details: "The file has up to 64 MiB and gets a new name, such as beach.restore-test.jpg. Nothing is overwritten. " +
			"PATH is a share, directory or file of this appliance; by default, btrmesh chooses one.",
		examples: []string{"sudo btrmesh file test", "sudo btrmesh file test photos --to /tank"},
	},
	"file restore": {
		summary: "Restore a file or directory", prefer: "restore",
		details: "Nothing changes at the destination until all data has arrived. Overwriting a directory keeps " +
			"the files that the snapshot does not have. " + pathSyntax + " " + timeSyntax,
		examples: []string{
			"sudo btrmesh file restore /tank/photos/beach.jpg",
			"sudo btrmesh file restore photos/2026 --at 2026-12-22 --to /tank/photos/2026-old",
			"sudo btrmesh file restore photos/beach.jpg --from-disk /mnt/backup --to /root/",
		},
	},

	"replica": {summary: "Inspect, verify and restore replicas"},
	"replica list": {
		summary:  "List replicas",
		examples: []string{"btrmesh replica list --on nas-b"},
	},
	"replica snapshots": {
		prefer:   "snapshot list",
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
	"acknowledge": {
		summary: "End the mass-change alarms of this appliance, for all shares of an incident",
		details: "On a target, it also ends the source's alarm. A source cannot end the alarms of its targets. " +
			"The snapshots from before the changes stay pinned for at least a week.",
		examples: []string{"sudo btrmesh acknowledge --from nas-a", "sudo btrmesh acknowledge scans --routine"},
	},
	"replica guard": {
		summary: "Set the mass-change guard of one replica or share",
		details: "SETTING is a percentage of the files, off, default (that of the grant) or rotating. Use rotating for a share " +
			"that deletes its oldest files all the time, such as a camera's: only the loss within one run then counts. " +
			"Name a local share as POOL:SHARE to set the guard of its own snapshots. default also undoes acknowledge --routine.",
		examples: []string{"sudo btrmesh replica guard camera@nas-a rotating"},
	},
	"replica acknowledge": {
		summary: "End the warning about a mass change",
		details: "Run it on the target. Without SNAPSHOT it ends all mass-change warnings of the replica. " +
			"The snapshot from before a change stays pinned for the rest of its 30 days, and at least for 7.",
		examples: []string{"sudo btrmesh replica acknowledge photos@nas-a"},
	},
	"replica repair": {
		summary: "Fetch the damaged parts of a replica from its source",
		details: "It verifies the newest snapshot, also of each nested subvolume, and adds a corrected copy. " +
			"Existing snapshots are not changed.",
		examples: []string{"sudo btrmesh replica repair photos@nas-a"},
	},
	"replica verify": {
		summary: "Check that a replica is intact",
		details: "It includes nested subvolumes. Without --deep, it checks only that each snapshot is read-only and has the " +
			"recorded UUID, and that no damage is known.",
		examples: []string{"btrmesh replica verify photos@nas-a --deep"},
	},
}
