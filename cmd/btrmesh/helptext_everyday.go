package main

// everydayDocs documents the commands that take shares and find their tasks themselves.
var everydayDocs = map[string]commandDoc{
	"protect": {
		group:   groupSetUp,
		summary: "Keep copies of all shares, or of the named ones",
		details: "It creates or extends a policy. A new one keeps one copy every 5 minutes, and an existing one keeps " +
			"the settings that you omit. On a terminal it shows a preview and asks first. " +
			"Here --to also takes the mount point of a disk. A btrfs disk is used as a pool, and any other gets a vault with hourly copies, " +
			"for which a script needs --yes. Such a disk may be unplugged for 14 days, unless you give --away.",
		examples: []string{
			"sudo btrmesh protect",
			"sudo btrmesh protect photos documents --copies 2",
			"sudo btrmesh protect --to nas-a:usb --at 02:00",
		},
	},
	"sync": {
		group:   groupEveryDay,
		summary: "Copy the latest changes now and wait",
		details: "It runs every enabled task of the shares and their nested subvolumes, or of all shares. " +
			"It fails if a copy fails, or if no place has the present state of a share. A place with --away may be absent, " +
			"unless all places of a share are unplugged disks. " +
			"With --to, only that place counts. It must not be away, and the command waits until its disk can be unmounted.",
		examples: []string{"sudo btrmesh sync", "sudo btrmesh sync photos", "sudo btrmesh sync --to nas-b"},
	},
	"restore": {
		group:   groupGetBack,
		summary: "Bring back a file, or the missing files of a folder",
		details: "In a folder or share that exists, it restores only the missing files, each in its newest version " +
			"unless you give --at. It leaves out states that a rollback rejected, and outdated database journals. " +
			"With --since, earlier deletions stay deleted. It saves the present state first and prints how to undo. " +
			"To return a whole folder or share to an earlier time, use btrmesh rollback. " + pathSyntax + " " + timeSyntax,
		examples: []string{
			"sudo btrmesh restore /tank/photos --since yesterday --skip-moved",
			"sudo btrmesh restore /tank/photos/2026",
			"sudo btrmesh restore photos/beach.jpg --at yesterday --overwrite",
			"sudo btrmesh restore photos --from /mnt/usb/vault --to rescued",
		},
	},
}
