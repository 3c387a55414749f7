package drills

// knownFailures lists the faults that the drills find in the current program. A fix removes its entry.
var knownFailures []knownFailure
