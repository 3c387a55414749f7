package main

// meshDocs documents the commands for appliances and their pools.
var meshDocs = map[string]commandDoc{
	"cluster": {summary: "Inspect the whole mesh"},
	"cluster status": {
		prefer:   "status",
		summary:  "Show the status of the mesh",
		examples: []string{"btrmesh cluster status"},
	},

	"ping": {
		summary:  "Measure latency or throughput to an appliance",
		examples: []string{"btrmesh ping nas-b", "sudo btrmesh ping nas-b --data"},
	},

	"pair": {group: groupSetUp, summary: "Add appliances to the mesh"},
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
		details: "Its replicas are kept. To rejoin, it needs a new identity and a new invite. " +
			"With --forget, which also accepts a former member, nothing on this appliance waits for it any more.",
		examples: []string{
			"sudo btrmesh appliance remove nas-c --dry-run",
			"sudo btrmesh appliance remove nas-c --lost",
		},
	},
	"appliance replace": {
		summary: "Let a successor take the place of a lost or reinstalled appliance",
		details: "Run it on each appliance that exchanged copies with OLD. It removes OLD from the mesh. The successor gets its " +
			"replicas, and the tasks that sent to OLD send to the successor. Without NEW, it prints " +
			"an invite and waits for the successor, which may have the old name.",
		examples: []string{"sudo btrmesh appliance replace nas-a nas-c"},
	},
	"appliance site": {
		summary:  "Show or name the location of this appliance",
		details:  "Policies prefer targets at other sites.",
		examples: []string{"sudo btrmesh appliance site office"},
	},
	"appliance drain": {
		summary: "Move the copies of local shares away from an appliance",
		details: "Replacement copies are made first. Nothing is deleted. --to also trusts the successor, and puts it into the " +
			"policies that name the drained appliance. --undo reverts neither.",
		examples: []string{"sudo btrmesh appliance drain nas-b", "sudo btrmesh appliance drain nas-b --to nas-c"},
	},
	"appliance trust": {
		summary: "Let policies put copies of local shares on an appliance",
		details: "Its administrator can read those copies. An appliance is already trusted if this one paired with it, if a task or " +
			"policy names it, or if it had granted a pool when a policy with --copies was added or edited.",
		examples: []string{"sudo btrmesh appliance trust nas-c", "sudo btrmesh appliance trust nas-c --undo"},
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
		details:  "Run it on the target. Limits that you omit keep their values. A grant to one member takes precedence over --all-members.",
		examples: []string{"sudo btrmesh pool allow tank nas-a --quota 2T --min-keep 30d", "sudo btrmesh pool allow tank --all-members --quota 500G"},
	},
	"pool deny": {
		summary:  "Revoke an appliance's access to a pool",
		details:  "Its transfers into the pool stop, even if the pool is granted to all members. Its replicas are kept.",
		examples: []string{"sudo btrmesh pool deny tank nas-a"},
	},
	"pool adopt": {
		summary: "Accept a moved or replacement disk as a pool",
		details: "Use it when another appliance used the disk last, or when the disk replaces a lost one. With --copied, it compares " +
			"each share on the disk with its newest snapshot, and says what the places will get again.",
		examples: []string{"sudo btrmesh pool adopt tank", "sudo btrmesh pool adopt tank --copied"},
	},
	"pool forget": {
		summary: "Stop waiting for a disk that will not return",
		details: "It archives the tasks that copy from or to the pool, which must not be mounted. It deletes no copy. " +
			"APPLIANCE:POOL names a disk of another member. If the pool has a new disk, it gives up only the shares of the former one. " +
			"If the disk had your own shares and has died, use btrmesh recover instead.",
		examples: []string{"sudo btrmesh pool forget usb --dry-run"},
	},

	"share": {summary: "Manage shares, the writable subvolumes of pools"},
	"share convert": {
		summary: "Turn a folder into a share",
		details: "The folder keeps its path and files, and needs no space for their data. Inside a share, it becomes a nested part. " +
			"No file may be open for writing. If the command is interrupted, repeat it.",
		examples: []string{"sudo btrmesh share convert /tank/music"},
	},
	"share forget": {
		summary: "Stop copying a share, and delete its snapshots and copies here",
		details: "It excludes the share from the policies and archives its tasks. It deletes the local snapshots, and the copies on " +
			"this appliance's disks and vaults, apart from pinned ones. The share itself stays. " +
			"On an appliance that holds a copy, give SHARE@SOURCE.",
		examples: []string{"sudo btrmesh share forget downloads --dry-run"},
	},
	"share list": {
		summary:  "List shares and their targets",
		examples: []string{"btrmesh share list --on nas-b"},
	},
}
