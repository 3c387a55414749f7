package drills

// knownFailures lists the faults that the drills find in the current program. A fix removes its entry.
var knownFailures = []knownFailure{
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
		fault:    "When a failover stays for good, no command brings the unsent files of the old share to the new one.",
		check:    nothingVanishes,
		fragment: "no output leads to them",
		drills: []combination{
			{quickStart, renamed, failoverForGood},
			{quickStart, remade, failoverForGood},
			{quickStart, placeHangs, failoverForGood},
			{quickStart, earlierFailover, failoverForGood},
			{threeTwoOne, plain, failoverForGood},
			{threeTwoOne, excluded, failoverForGood},
			{threeTwoOne, clientSaves, failoverForGood},
			{threeTwoOne, earlierDrill, failoverForGood},
			{threeTwoOne, killed, failoverForGood},
			{relay, added, failoverForGood},
			{relay, deleted, failoverForGood},
			{relay, placeAway, failoverForGood},
			{relay, earlierRollback, failoverForGood},
		},
	},
	{
		fault:    "Without a failback, the warning about a diverged share takes two hints for each subvolume.",
		check:    hintsLeadHome,
		fragment: "share.diverged",
		drills: []combination{
			{quickStart, renamed, failoverForGood},
			{quickStart, remade, failoverForGood},
			{quickStart, placeHangs, failoverForGood},
			{quickStart, earlierFailover, failoverForGood},
			{threeTwoOne, plain, failoverForGood},
			{threeTwoOne, clientSaves, failoverForGood},
			{threeTwoOne, earlierDrill, failoverForGood},
			{threeTwoOne, killed, failoverForGood},
			{relay, added, failoverForGood},
			{relay, placeAway, failoverForGood},
			{relay, earlierRollback, failoverForGood},
			{relay, earlierFailover, standInLost},
		},
	},
	{
		fault:    "An exclusion does not follow a share to another appliance, so its copy has more files than the owner chose.",
		check:    safeIsTrue,
		fragment: "calls photos safe",
		drills: []combination{
			{quickStart, excluded, failoverReplaced},
			{threeTwoOne, excluded, failoverForGood},
		},
	},
	{
		fault:    "An exclusion does not follow a share to another appliance, so its copy has more files than the owner chose.",
		check:    hintsLeadHome,
		fragment: "does not restore the current photos",
		drills: []combination{
			{quickStart, excluded, failoverReplaced},
			{threeTwoOne, excluded, failoverForGood},
		},
	},
}
