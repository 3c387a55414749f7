package drills

// knownFailures lists the faults that the drills find in the current program. A fix removes its entry.
var knownFailures = []knownFailure{
	{
		fault:    "task restore does not mention the last copy of a part that was excluded later",
		check:    nothingVanishes,
		fragment: "photos/raw lacks",
		drills:   []combination{{threeTwoOne, excluded, shareReplaced}},
	},
}
