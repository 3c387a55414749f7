package main

import "btrmesh/mesh/text/say"

var vaultDocs = map[string]commandDoc{
	"vault": {group: groupSetUp, summary: "Keep encrypted copies on a disk, server or bucket, or at a friend's"},
	"vault add": {
		summary: "Create a vault and print its recovery sheet",
		details: "LOCATION is a directory on another disk, sftp:USER@HOST:PATH, s3:https://HOST/BUCKET, rest:https://HOST/PATH, " +
			"or the code from a friend. " +
			"The vault counts as a copy once you have entered its key again. Then name it as a target: btrmesh protect --to NAME.\n\n" +
			"A bucket's address and credentials file may be as its provider hands them out. " +
			"Otherwise its credentials are the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=..., " +
			"and those of a REST server RESTIC_REST_USERNAME=... and RESTIC_REST_PASSWORD=...\n\n" +
			"For an SSH server, the command asks you to confirm the host key. It then shows a new key to install there, or takes the " +
			"account's password. In a credentials file, that is the line SFTP_PASSWORD=... With a port, write sftp://USER@HOST:PORT/PATH.\n\n" +
			"Repeat the command to give a vault new credentials, or the location to which you have moved its files.",
		examples: []string{
			"sudo btrmesh vault add usb /mnt/usb/vault",
			"sudo btrmesh vault add cloud s3:https://s3.example.org/bucket --credentials s3.env",
			"sudo btrmesh vault add friend CODE --at nas.example.org",
		},
	},
	"vault confirm": {
		summary:  "Enter the recovery key, so that a vault counts as a copy",
		details:  "It also tests a sheet at any later time, and takes the new password after restic has changed the key.",
		examples: []string{"sudo btrmesh vault confirm usb"},
	},
	"vault rekey": {
		summary: "Replace the recovery key of a vault",
		details: "It prints a new sheet, and removes the old key once you have entered the new one. That helps against a lost sheet, but " +
			say.RekeyLimits + ".",
		examples: []string{"sudo btrmesh vault rekey usb"},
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
	"vault limit": {
		summary:  "Limit the total bandwidth to a vault",
		details:  "RATE is in bytes per second and is shared by all runs.",
		examples: []string{"sudo btrmesh vault limit usb 5M"},
	},
	"vault prune": {
		summary:  "Reclaim the space of deleted snapshots",
		details:  "The daemon does this every day, and when the vault is full. It waits for the runs that are in progress.",
		examples: []string{"sudo btrmesh vault prune usb --dry-run"},
	},
	"vault unlock": {
		summary: "Remove the lock that a lost appliance has left in a vault",
		details: "Such a lock otherwise expires after 30 minutes. The command waits 15 seconds, in which an appliance that is " +
			"still at work stops. It leaves the locks of restic alone.",
		examples: []string{"sudo btrmesh vault unlock usb --dry-run"},
	},
	"vault host": {
		summary: "Let a friend keep a vault on this appliance",
		details: "It prints a code for the friend, who does not become a member and reaches nothing else. You see only sizes and times. " +
			"Deleted files are kept for --min-keep and count against the quota, so an attacker on the friend's side cannot destroy the vault.",
		examples: []string{"sudo btrmesh vault host /tank/guests/nas-a --quota 2T --min-keep 30d"},
	},
	"guest": {summary: "Manage the friends who keep a vault on this appliance"},
	"guest list": {
		summary:  "List the guests and their usage",
		examples: []string{"btrmesh guest list"},
	},
	"guest limit": {
		summary:  "Change the quota of a guest, or how long its deleted files are kept",
		examples: []string{"sudo btrmesh guest limit nas-a --quota 3T"},
	},
	"guest end": {
		summary:  "End the access of a guest",
		details:  "Its files stay until you delete the directory. To let it back in, host that directory again.",
		examples: []string{"sudo btrmesh guest end nas-a --dry-run"},
	},
	"vault remove": {
		summary: "Forget a vault and its key",
		details: "Its files stay, and only the recovery sheet opens them. " +
			"Without --lost, no policy or task may still have it as a target.",
		examples: []string{"sudo btrmesh vault remove usb --dry-run"},
	},
}
