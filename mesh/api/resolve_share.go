package api

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"btrmesh/files/browse"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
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

// restorable is the history that a restore chooses from: that of a local replica, or else that of a task's share in all places.
type restorable struct {
	task    state.Task
	replica *inventory.Replica
}

func (r restorable) name() string {
	if r.replica != nil {
		return r.replica.Address
	}
	return r.task.Name
}

// findRestorable resolves a local share, a task or a local replica. Among several replicas of a share, it returns the one with the best
// snapshot. pool is optional.
func (a *API) findRestorable(ctx context.Context, given, pool string, which restore.Selector) (restorable, error) {
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return restorable{}, fmt.Errorf("read tasks: %w", err)
	}
	if i := slices.IndexFunc(all, func(t state.Task) bool { return t.Name == given }); i >= 0 {
		return restorable{task: all[i]}, nil
	}
	if path.IsAbs(given) {
		pool, share, err := a.FindShare(ctx, given)
		if err != nil {
			return restorable{}, err
		}
		given = pool.Name + ":" + share.Name
	}
	called := seq.Filter(sharetree.TasksCalled(all, given), func(t state.Task) bool { return lifecycle.KindOf(t).OfShare() })
	if current := slices.DeleteFunc(slices.Clone(called), isArchived); len(current) > 0 {
		return oneShare(given, current)
	}
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return restorable{}, err
	}
	replicas = a.replicasCalled(replicas, given)
	if inPool := seq.Filter(replicas, func(r inventory.Replica) bool { return r.Pool.Name == pool }); len(inPool) > 0 {
		replicas = inPool
	}
	isOfOtherShare := func(r inventory.Replica) bool {
		return !r.NewestEntry().IsOfSameShare(replicas[0].NewestEntry().Snapshot)
	}
	switch {
	case len(replicas) > 0 && !slices.ContainsFunc(replicas[1:], isOfOtherShare):
		return restorable{replica: new(restore.BestReplica(replicas, which))}, nil
	case len(replicas) == 0 && len(called) > 0:
		return oneShare(given, called)
	}
	r, err := a.findReplica(ctx, given) // it accepts a prefix, and explains an ambiguous or missing one
	if err == nil || problem.AsError(err).Code != problem.CodeReplicaNotFound || strings.Contains(given, "@") || len(all) == 0 {
		return restorable{replica: &r}, err
	}
	if state.CheckTask(given) != nil { // no task has such a name
		return restorable{}, problem.Errorf(problem.CodeShareNotFound, "%.200q is no share with a copy.", given).
			Hint(hint.Restore.For(given).WithBlank("--to", "PATH").Intro("to restore a file or folder under another name"))
	}
	t, err := a.resolveTask(given)
	return restorable{task: t}, err
}

// oneShare returns any of the tasks if they have the same share.
func oneShare(given string, tasks []state.Task) (restorable, error) {
	if !isOneShare(tasks) {
		return restorable{}, severalTasks(given, tasks)
	}
	return restorable{task: tasks[0]}, nil
}

// replicasCalled returns the replicas that have an address, or else those of the shares with that name.
func (a *API) replicasCalled(all []inventory.Replica, given string) []inventory.Replica {
	if matches := seq.Filter(all, func(r inventory.Replica) bool { return hasAddress(r, given) }); len(matches) > 0 {
		return matches
	}
	return a.replicasOfShare(all, given)
}
