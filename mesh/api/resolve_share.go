package api

import (
	"path"
	"slices"

	"btrmesh/files/browse"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// tasksOfShare returns the tasks, apart from archived ones, whose share is called SHARE or POOL:SHARE.
func tasksOfShare(all []state.Task, given string) []state.Task {
	return slices.DeleteFunc(sharetree.TasksCalled(all, given), isArchived)
}

func isArchived(t state.Task) bool { return t.Phase == task.Archived }

// onlyArchivedTasks returns the error for the name of a share that has no other tasks. Its arguments let a client repeat
// its command for each.
func onlyArchivedTasks(given string, tasks []state.Task) *problem.Error {
	var names []string
	for _, t := range tasks {
		names = append(names, t.Name)
	}
	return problem.Fail(problem.CodeTaskNotFound, "task", given, "archived", names)
}

// severalTasks returns the error for a name that selects all of tasks. If they belong to one share, the
// argument "tasks" tells a client that it may repeat its request for each.
func severalTasks(given string, tasks []state.Task) *problem.Error {
	var names []string
	for _, t := range tasks {
		names = append(names, t.Name)
	}
	if !isOneShare(tasks) {
		return fail.AmbiguousName(given, "task", names)
	}
	return problem.Fail(problem.CodeAmbiguous, "name", given, "kind", "task", "found", names, "tasks", names)
}

func isOneShare(tasks []state.Task) bool {
	others := seq.Filter(tasks, func(t state.Task) bool { return t.Pool != tasks[0].Pool || t.ShareUUID != tasks[0].ShareUUID })
	return len(others) == 0
}

// resolveAnyTask is like resolveTask, for requests to which all tasks of a share give the same answer.
func (a *API) resolveAnyTask(given string) (state.Task, error) {
	t, notOne := a.resolveTask(given)
	if notOne == nil || problem.AsError(notOne).Code != problem.CodeAmbiguous {
		return t, notOne
	}
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return state.Task{}, err
	}
	own := tasksOfShare(all, given)
	if len(own) == 0 || !isOneShare(own) {
		return state.Task{}, notOne
	}
	return own[0], nil
}

// replicasOfShare returns the replicas of the shares with a name, from any source.
func (a *API) replicasOfShare(all []inventory.Replica, given string) (matches []inventory.Replica) {
	name := path.Clean(given)
	for i, own := range a.svc.Inventory.Current().ShareNames(all) {
		r := all[i]
		if spelling.Contains(append(own.At(r.From), own.Present, own.Former, browse.NestingPath(r.Replica, own)), name) {
			matches = append(matches, r)
		}
	}
	return matches
}
