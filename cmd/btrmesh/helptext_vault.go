package main

var vaultDocs = map[string]commandDoc{
	"vault": {group: groupSetUp, summary: "Keep encrypted copies in an S3 bucket or on any disk"},
	"vault add": {
		summary: "Create a vault and print its recovery sheet",
		details: "LOCATION is a directory on another disk, or s3:https://HOST/BUCKET. The vault counts as a copy once you have " +
			"entered its key again. Then name it as a target: btrmesh protect --to NAME.\n\n" +
			"Repeat the command to give a vault new credentials, or the location to which you have moved its files.",
		examples: []string{
			"sudo btrmesh vault add usb /mnt/usb/vault",
			"sudo btrmesh vault add cloud s3:https://s3.example.org/bucket --credentials s3.env",
		},
	},
	"vault confirm": {
		summary:  "Enter the recovery key, so that a vault counts as a copy",
		details:  "It also tests a sheet at any later time.",
		examples: []string{"sudo btrmesh vault confirm usb"},
	},
	"vault list": {
		summary:  "List the vaults and their state",
		examples: []string{"btrmesh vault list"},
	},
	"vault sheet": {
		summary:  "Print the recovery sheet of a vault, with its key",
		examples: []string{"sudo btrmesh vault sheet usb"},
	},
	"vault check": {
		summary: "Check the files of a vault, and repair them",
		details: "The daemon does this every day. It compares the lists of files with its own record, and reads a sample of the data. " +
			"A check that finds nothing ends the warning about earlier findings.",
		examples: []string{"sudo btrmesh vault check usb --read-data"},
	},
	"vault prune": {
		summary:  "Reclaim the space of deleted snapshots",
		details:  "The daemon does this every day, and when the vault is full. It waits for the runs that are in progress.",
		examples: []string{"sudo btrmesh vault prune usb --dry-run"},
	},
	"vault remove": {
		summary:  "Forget a vault and its key",
		details:  "Its files stay, and only the recovery sheet opens them. No policy or task may still have it as a target.",
		examples: []string{"sudo btrmesh vault remove usb --dry-run"},
	},
}
