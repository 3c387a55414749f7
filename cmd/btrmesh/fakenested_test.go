package main

import "btrmesh/mesh/core/control"

// nestedRuns answers the requests for the sample tasks that have nested subvolumes.
func nestedRuns(task string) (control.RunStarted, bool) {
	parts := map[string][]control.RunStarted{
		"tree":   {{Task: "tree-raw", Run: runOK}, {Task: "tree-raw-2026", Run: runResumed, AskedAt: at(10)}},
		"broken": {{Task: "broken-raw", Run: runFailed}, {Task: "broken-tmp", Run: runCancelled}, {Task: "broken-web", Run: runOK}},
	}
	nested, isKnown := parts[task]
	return control.RunStarted{Task: task, Run: runUnchanged, Nested: nested}, isKnown
}
