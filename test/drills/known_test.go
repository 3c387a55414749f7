package drills

// knownFailures lists the faults that the drills find in the current program. A fix removes its entry.
var knownFailures = []knownFailure{
	{
		fault:    "Newer work on the second rotating disk takes two hints for each subvolume.",
		check:    hintsLeadHome,
		fragment: "snapshot.abandoned",
		drills: []combination{
			{rotatingDisks, plain, sourceLost},
			{rotatingDisks, clientSaves, sourceLost},
			{rotatingDisks, killed, sourceLost},
		},
	},
	{
		fault:    "No printed command leads to the last copy of an excluded subvolume whose disk is lost.",
		check:    nothingVanishes,
		fragment: "docs lacks 13 of 13 files, such as file-0001; photos/raw lacks 13 of",
		drills: []combination{
			{relay, excluded, sourceDiskDead},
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
}
