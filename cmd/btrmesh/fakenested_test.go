package main

import "btrmesh/mesh/core/control"

// nestedRuns answers the requests for the sample tasks that have nested subvolumes.
func nestedRuns(task string) (control.RunStarted, bool) {
	parts := map[string][]control.RunStarted{
		"tree":    {{Task: "tree-raw", Run: runOK}, {Task: "tree-raw-2026", Run: runResumed, AskedAt: at(10)}},
		"broken":  {{Task: "broken-raw", Run: runFailed}, {Task: "broken-tmp", Run: runCancelled}, {Task: "broken-web", Run: runOK}},
		"old":     nil, // the daemon of release eca60df
		"old-raw": nil,
	}
	nested, isKnown := parts[task]
	started := control.RunStarted{Task: task, Run: runUnchanged}
	if nested != nil {
		started.Nested = &nested
	}
	return started, isKnown
}

// tasksOfOldDaemon returns the task "old" with one nested subvolume, and tasks that only look similar.
func tasksOfOldDaemon() []control.Task {
	task := func(name, share, target string, enabled bool) control.Task {
		return control.Task{Name: name, Share: share, Pool: "tank", Target: target, TargetPool: "tank", Enabled: enabled}
	}
	return []control.Task{
		task("old", "old", "nas-b", true),
		task("old-raw", "old/raw", "nas-b", true),
		task("old-off", "old/off", "nas-b", false),
		task("old-elsewhere", "old/raw", "nas-c", true),
		task("older", "older", "nas-b", true),
	}
}
