package drills

import "slices"

// A setup is an arrangement of appliances and disks from the manual.
type setup string

const (
	quickStart    setup = "quick-start"
	threeTwoOne   setup = "3-2-1"
	vaultDisk     setup = "vault-disk"
	btrfsDisk     setup = "btrfs-disk"
	rotatingDisks setup = "rotating-disks"
	relay         setup = "relay"
	rockstor      setup = "rockstor"
	mutual        setup = "mutual"
	namesakes     setup = "namesakes"
)

// A twist is an event before or during the trouble.
type twist string

const (
	plain           twist = "plain"
	added           twist = "added"
	renamed         twist = "renamed"
	excluded        twist = "excluded"
	deleted         twist = "deleted"
	remade          twist = "remade"
	clientSaves     twist = "client-saves"
	placeAway       twist = "place-away"
	placeHangs      twist = "place-hangs"
	earlierDrill    twist = "earlier-drill"
	earlierRollback twist = "earlier-rollback"
	earlierFailover twist = "earlier-failover"
	killed          twist = "killed"
	resticUsed      twist = "restic-used"
	flattened       twist = "flattened"
	converted       twist = "converted"
	filesIgnored    twist = "files-ignored"
)

// A trouble is an incident from which the owner recovers.
type trouble string

const (
	filesDeleted      trouble = "files-deleted"
	ransomware        trouble = "ransomware"
	sourceDiskDead    trouble = "source-disk-dead"
	backupDiskDead    trouble = "backup-disk-dead"
	sourceLost        trouble = "source-lost"
	targetLost        trouble = "target-lost"
	relayEndLost      trouble = "relay-end-lost"
	failback          trouble = "failback"
	failoverUndone    trouble = "failover-undone"
	failoverReplaced  trouble = "failover-replaced"
	plannedMove       trouble = "planned-move"
	standInDeleted    trouble = "stand-in-deleted"
	standInLost       trouble = "stand-in-lost"
	failoverForGood   trouble = "failover-for-good"
	vaultFilesLost    trouble = "vault-files-lost"
	vaultMoved        trouble = "vault-moved"
	standInAttacked   trouble = "stand-in-attacked"
	shareReplaced     trouble = "share-replaced"
	rolledBackByHand  trouble = "rolled-back-by-hand"
	vaultSwapped      trouble = "vault-swapped"
	recoveredInSteps  trouble = "recovered-in-steps"
	targetJoinsLate   trouble = "target-joins-late"
	targetReinstalled trouble = "target-reinstalled"
	nameReused        trouble = "name-reused"
	mountsDiffer      trouble = "mounts-differ"
	placeFull         trouble = "place-full"
	placeThinned      trouble = "place-thinned"
	targetSleeps      trouble = "target-sleeps"
	diskCloned        trouble = "disk-cloned"
	machineImaged     trouble = "machine-imaged"
	vaultEdited       trouble = "vault-edited"
	awkwardNames      trouble = "awkward-names"
	nameTaken         trouble = "name-taken"
	secondFailover    trouble = "second-failover"
	shareRetired      trouble = "share-retired"
	promotedByHand    trouble = "promoted-by-hand"
	diskOutgrown      trouble = "disk-outgrown"
	targetSucceeded   trouble = "target-succeeded"
	shareForgotten    trouble = "share-forgotten"
	serverReinstalled trouble = "server-reinstalled"
	lostWhileCopying  trouble = "lost-while-copying"
	briefFileLost     trouble = "brief-file-lost"
	historyShort      trouble = "history-short"
	partsBehind       trouble = "parts-behind"
	olderDiskFirst    trouble = "older-disk-first"
	wipedBetweenTools trouble = "wiped-between-tools"
	newPartAttacked   trouble = "new-part-attacked"
	setUpRepeated     trouble = "set-up-repeated"
	falseAlarmFirst   trouble = "false-alarm-first"
	badBlock          trouble = "bad-block"
	topLost           trouble = "top-lost"
	targetRetired     trouble = "target-retired"
)

// Append new members, because their positions decide the combinations.
var (
	setups = []setup{quickStart, threeTwoOne, vaultDisk, btrfsDisk, rotatingDisks, relay, rockstor, mutual, namesakes}
	twists = []twist{
		plain, added, renamed, excluded, deleted, remade, clientSaves, placeAway, placeHangs,
		earlierDrill, earlierRollback, earlierFailover, killed, resticUsed, flattened, converted, filesIgnored,
	}
	troubles = []trouble{
		filesDeleted, ransomware, sourceDiskDead, backupDiskDead, sourceLost, targetLost, relayEndLost,
		failback, failoverUndone, failoverReplaced, plannedMove, standInDeleted, standInLost, failoverForGood,
		vaultFilesLost, standInAttacked, shareReplaced, vaultMoved, rolledBackByHand, vaultSwapped, recoveredInSteps,
		targetJoinsLate, targetReinstalled, nameReused, mountsDiffer, placeFull,
		diskCloned, machineImaged, vaultEdited, awkwardNames, nameTaken, secondFailover, shareRetired, promotedByHand,
		placeThinned, targetSleeps, diskOutgrown, targetSucceeded, shareForgotten, serverReinstalled, lostWhileCopying,
		historyShort,
		partsBehind, olderDiskFirst, wipedBetweenTools, newPartAttacked, setUpRepeated, falseAlarmFirst,
		topLost, badBlock, briefFileLost, targetRetired,
	}
)

// An impossibility declares that none of its twists and troubles can occur in its set-ups.
type impossibility struct {
	setups   []setup
	twists   []twist
	troubles []trouble
	reason   string
}

var impossibilities = []impossibility{
	{
		setups:   []setup{relay, mutual, namesakes},
		troubles: []trouble{targetRetired},
		reason:   "the script moves neither the shares nor the relays of the target",
	},
	{
		setups:   []setup{relay, rockstor},
		troubles: []trouble{targetReinstalled, targetSucceeded},
		reason:   "the script reinstalls neither Rockstor nor the tasks of a relay",
	},
	{
		setups:   []setup{relay, rockstor},
		troubles: []trouble{diskOutgrown, shareForgotten},
		reason:   "the scripts handle neither Rockstor's mounts nor the tasks of a relay",
	},
	{
		setups: []setup{quickStart, btrfsDisk, relay, rockstor, mutual, namesakes},
		twists: []twist{resticUsed, filesIgnored},
		reason: "there is no vault",
	},
	{
		setups: []setup{vaultDisk, btrfsDisk, rotatingDisks},
		twists: []twist{earlierFailover},
		troubles: []trouble{
			targetLost, failback, failoverUndone, failoverReplaced, plannedMove, standInDeleted, standInLost, failoverForGood,
			standInAttacked, targetReinstalled, promotedByHand, targetSucceeded, targetRetired,
		},
		reason: "there is no second appliance",
	},
	{
		setups:   []setup{quickStart, threeTwoOne, vaultDisk, btrfsDisk, rotatingDisks, rockstor, mutual, namesakes},
		troubles: []trouble{relayEndLost},
		reason:   "there is no third appliance",
	},
	{
		setups: []setup{vaultDisk, btrfsDisk, rotatingDisks},
		twists: []twist{placeHangs},
		reason: "all places are local disks, and a frozen one would leave unkillable processes after an interrupted test",
	},
	{
		setups:   []setup{quickStart, btrfsDisk, relay, rockstor, mutual, namesakes},
		troubles: []trouble{vaultFilesLost, vaultMoved, vaultSwapped, vaultEdited, serverReinstalled, lostWhileCopying, historyShort},
		reason:   "there is no vault",
	},
	{
		setups:   []setup{quickStart, vaultDisk, btrfsDisk, rotatingDisks, relay, rockstor, mutual, namesakes},
		troubles: []trouble{targetJoinsLate},
		reason:   "it needs both a vault and a second appliance",
	},
	{
		setups:   []setup{quickStart, threeTwoOne, vaultDisk, btrfsDisk, rotatingDisks, relay, mutual, namesakes},
		troubles: []trouble{awkwardNames, nameTaken, secondFailover, shareRetired},
		reason:   "the trouble comes from Rockstor's handling of shares",
	},
	{
		setups:   []setup{threeTwoOne, vaultDisk, btrfsDisk, rotatingDisks, relay, rockstor, mutual, namesakes},
		troubles: []trouble{targetSleeps},
		reason:   "the script changes the policy of the quick start, whose target sends nothing",
	},
	{
		setups:   []setup{quickStart, threeTwoOne, btrfsDisk, rotatingDisks, relay, rockstor, mutual, namesakes},
		troubles: []trouble{partsBehind},
		reason:   "the script slows down the only place, a vault, so that a new part gets no copy",
	},
	{
		setups:   []setup{quickStart, threeTwoOne, vaultDisk, btrfsDisk, relay, rockstor, mutual, namesakes},
		troubles: []trouble{olderDiskFirst},
		reason:   "no disks take turns",
	},
	{
		setups:   []setup{threeTwoOne, vaultDisk, btrfsDisk, rotatingDisks, relay, rockstor, mutual, namesakes},
		troubles: []trouble{wipedBetweenTools},
		reason:   "the script imitates another tool for the only place of the quick start",
	},
	{
		setups:   []setup{quickStart, threeTwoOne, btrfsDisk, rotatingDisks, relay, rockstor, mutual, namesakes},
		troubles: []trouble{newPartAttacked},
		reason:   "the script removes the only policy, that of a vault, so that a new part gets no copy",
	},
	{
		setups:   []setup{quickStart, threeTwoOne, btrfsDisk, rotatingDisks, relay, rockstor, mutual, namesakes},
		troubles: []trouble{setUpRepeated},
		reason:   "the script repeats the set-up of the only place, a vault",
	},
}

// whyImpossible returns the reason why a combination or pair cannot occur, or "" if it can.
func whyImpossible(c combination) string {
	for _, rule := range impossibilities {
		ruledOut := slices.Contains(rule.twists, c.twist) || slices.Contains(rule.troubles, c.trouble)
		if ruledOut && slices.Contains(rule.setups, c.setup) {
			return rule.reason
		}
	}
	allowsPair := func(s setup) bool { return whyImpossible(combination{s, c.twist, c.trouble}) == "" }
	if c.setup == "" && !slices.ContainsFunc(setups, allowsPair) {
		return "no set-up allows both"
	}
	return ""
}

// These drills run by default and in a full run. They must pass, and their outcome must not depend on timing.
var (
	defaultDrills = []combination{{vaultDisk, earlierRollback, sourceLost}}
	fullDrills    = []combination{
		{quickStart, plain, failback},
		{threeTwoOne, plain, ransomware},
		{quickStart, renamed, sourceLost},
		{quickStart, deleted, targetLost},
		{quickStart, renamed, targetReinstalled},
		{threeTwoOne, plain, nameReused},
		{vaultDisk, earlierDrill, filesDeleted},
		{btrfsDisk, added, sourceDiskDead},
		{rotatingDisks, placeAway, backupDiskDead},
		{relay, plain, relayEndLost},
		{quickStart, added, failoverUndone},
		{quickStart, plain, failoverReplaced},
		{btrfsDisk, placeAway, ransomware},
		{vaultDisk, resticUsed, sourceLost},
		{rockstor, plain, plannedMove},
		{quickStart, plain, diskCloned},
		{vaultDisk, plain, machineImaged},
		{vaultDisk, plain, vaultEdited},
		{vaultDisk, plain, historyShort},
		{threeTwoOne, plain, briefFileLost},
		{threeTwoOne, flattened, sourceDiskDead},
		{quickStart, plain, topLost},
		{vaultDisk, filesIgnored, sourceLost},
		{rockstor, converted, filesDeleted},
		{quickStart, excluded, standInAttacked},
		{vaultDisk, plain, mountsDiffer},
		{rotatingDisks, plain, placeFull},
		{btrfsDisk, plain, placeThinned},
		{btrfsDisk, plain, shareReplaced},
		{quickStart, plain, targetSleeps},
		{rockstor, plain, awkwardNames},
		{rockstor, plain, secondFailover},
		{rockstor, plain, shareRetired},
		{mutual, plain, promotedByHand},
		{namesakes, plain, failback},
		{threeTwoOne, clientSaves, diskOutgrown},
		{mutual, plain, targetSucceeded},
		{threeTwoOne, plain, shareForgotten},
		{vaultDisk, plain, serverReinstalled},
		{vaultDisk, plain, lostWhileCopying},
		{vaultDisk, plain, setUpRepeated},
		{rockstor, converted, standInDeleted},
		{quickStart, plain, falseAlarmFirst},
		{quickStart, plain, targetRetired},
	}
)

// chosenLongDrills run in a long run, whether or not the combination of the lists has them.
var chosenLongDrills = []combination{
	{threeTwoOne, excluded, failback},
	{threeTwoOne, converted, sourceDiskDead},
	{threeTwoOne, filesIgnored, sourceDiskDead},
	{vaultDisk, plain, topLost},
	{rockstor, excluded, secondFailover},
	{rockstor, plain, mountsDiffer},
	{vaultDisk, filesIgnored, placeThinned},
	{quickStart, excluded, promotedByHand},
	{quickStart, deleted, targetReinstalled},
	{quickStart, earlierFailover, plannedMove},
}
