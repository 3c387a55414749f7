package drills

var knownFailures = []knownFailure{}
