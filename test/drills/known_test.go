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
		fault:    "rollback --to latest silently passes over a hanging place with newer work, and the repair takes too many hints.",
		check:    hintsLeadHome,
		fragment: "left out newer work",
		drills: []combination{
			{threeTwoOne, placeHangs, sourceDiskDead},
		},
	},
}
