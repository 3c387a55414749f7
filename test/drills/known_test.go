package drills

// knownFailures lists the faults that the drills find in the current program. A fix removes its entry.
var knownFailures = []knownFailure{
	{
		fault:    "Deleting the promoted shares does not undo a failover: the source's tasks stay disabled.",
		check:    hintsLeadHome,
		fragment: "disabled",
		drills: []combination{
			{quickStart, added, failoverUndone},
			{quickStart, deleted, failoverUndone},
			{quickStart, placeAway, failoverUndone},
			{quickStart, earlierRollback, failoverUndone},
			{threeTwoOne, renamed, failoverUndone},
			{threeTwoOne, remade, failoverUndone},
			{threeTwoOne, placeHangs, failoverUndone},
			{threeTwoOne, earlierFailover, failoverUndone},
			{relay, plain, failoverUndone},
			{relay, excluded, failoverUndone},
			{relay, clientSaves, failoverUndone},
			{relay, earlierDrill, failoverUndone},
			{relay, killed, failoverUndone},
		},
	},
	{
		fault:    "After a failover, the successor of the lost source can neither recover the shares nor take them back.",
		check:    hintsLeadHome,
		fragment: "no share is replicated to nas-new",
		drills: []combination{
			{quickStart, plain, failoverReplaced},
			{quickStart, excluded, failoverReplaced},
			{quickStart, clientSaves, failoverReplaced},
			{quickStart, earlierDrill, failoverReplaced},
			{quickStart, killed, failoverReplaced},
			{threeTwoOne, added, failoverReplaced},
			{threeTwoOne, deleted, failoverReplaced},
			{threeTwoOne, placeAway, failoverReplaced},
			{threeTwoOne, earlierRollback, failoverReplaced},
			{relay, renamed, failoverReplaced},
			{relay, remade, failoverReplaced},
			{relay, placeHangs, failoverReplaced},
			{relay, earlierFailover, failoverReplaced},
		},
	},
	{
		fault:    "After a recovery from one rotating disk, nothing mentions the newer files on the other.",
		check:    nothingVanishes,
		fragment: "docs lacks 1 of",
		drills: []combination{
			{rotatingDisks, plain, sourceLost},
			{rotatingDisks, clientSaves, sourceLost},
			{rotatingDisks, killed, sourceLost},
		},
	},
	{
		fault:    "A recovery from the second rotating disk fails, because the first is away.",
		check:    hintsLeadHome,
		fragment: "the plan is incomplete",
		drills: []combination{
			{rotatingDisks, plain, sourceLost},
			{rotatingDisks, clientSaves, sourceLost},
			{rotatingDisks, killed, sourceLost},
		},
	},
	{
		fault:    "A recovery from a btrfs disk does not restore the policy, and status does not warn of new shares.",
		check:    hintsLeadHome,
		fragment: "does not restore the current new-share",
		drills: []combination{
			{btrfsDisk, remade, sourceLost},
		},
	},
	{
		fault:    "status keeps asking for the recovery of archived shares, which recover leaves out.",
		check:    hintsLeadHome,
		fragment: "share.orphaned",
		drills: []combination{
			{threeTwoOne, excluded, sourceLost},
			{vaultDisk, deleted, sourceLost},
		},
	},
	{
		fault:    "No printed command leads to the last copy of an excluded subvolume whose disk is lost.",
		check:    nothingVanishes,
		fragment: "docs lacks 13 of 13 files, such as file-0001; photos/raw lacks 13 of",
		drills: []combination{
			{quickStart, excluded, failoverReplaced},
			{threeTwoOne, excluded, sourceLost},
			{relay, excluded, sourceDiskDead},
		},
	},
	{
		fault:    "rollback --to latest silently passes over a hanging place with newer work, and the repair takes too many hints.",
		check:    hintsLeadHome,
		fragment: "left out newer work",
		drills: []combination{
			{threeTwoOne, placeHangs, sourceDiskDead},
		},
	},
}
