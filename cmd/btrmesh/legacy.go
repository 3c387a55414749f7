package main

import (
	"slices"
	"strings"

	"btrmesh/mesh/core/control"
)

// nestedRuns returns the runs of the subvolumes inside the share of outer. It requests them itself from a
// daemon that has started only the named task.
func (s *session) nestedRuns(outer control.RunStarted) ([]control.RunStarted, error) {
	if outer.Nested != nil {
		return *outer.Nested, nil
	}
	tasks, err := call(s, control.RouteTasks, control.TasksRequest{})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(tasks.Value, func(t control.Task) bool { return t.Name == outer.Task })
	if i < 0 {
		return nil, nil
	}
	around := tasks.Value[i]
	var nested []control.RunStarted
	for _, t := range tasks.Value {
		samePlace := t.Pool == around.Pool && t.Target == around.Target && t.TargetPool == around.TargetPool
		if !t.Enabled || !samePlace || !strings.HasPrefix(t.Share, around.Share+"/") {
			continue
		}
		started, err := call(s, control.RouteTaskRun, control.RunTask{Task: t.Name})
		if err != nil {
			return nil, err
		}
		nested = append(nested, started.Value)
	}
	return nested, nil
}
