package main

// commandDoc is the source of a command's help, manual page entry and reference entry.
type commandDoc struct {
	summary  string      // one line without a final period
	details  string      // optional paragraph
	examples []string    // complete command lines; a group shows those of its subcommands
	choices  []helpEntry // the values of the argument NAME, if they are fixed
}

const (
	appSummary = "Keep copies of btrfs shares on other appliances, disks and servers"

	appDetails = "An appliance is a machine that runs btrmesh, and paired appliances form a mesh. " +
		"A pool is a mounted btrfs file system, and a share is a writable subvolume in it. " +
		"A task replicates a share from its source to a target, where the copy is called a replica."

	pathSyntax = "A path is a real path or SHARE/PATH, where SHARE may be a replica such as photos@nas-a."

	timeSyntax = `A time is latest, 2026-12-22, "2026-12-22 14:00", yesterday, "3 days ago" or the name of a snapshot.`

	taskSyntax = "TASK is the name of a task or of its share."

	replicaSyntax = "REPLICA is SHARE@SOURCE, for example photos@nas-a. " +
		"The name of the share is enough if it has only one replica here. If several pools hold a replica of that name, write SHARE@SOURCE:POOL."
)
