package fail

import (
	"errors"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
)

// HookFailed reports that a hook prevented a snapshot.
func HookFailed(hook string, cause error, output string, fix hint.Hint) *problem.Error {
	return problem.Fail(problem.CodeHookFailed, "hook", hook, "why", cause, "said", output).Hint(fix)
}

// ShareReplaced reports that an unrelated subvolume has the name of a task's share.
func ShareReplaced(share, task, path string) *problem.Error {
	return problem.Fail(problem.CodeNoCommonSnapshot, "replaced", share, "task", task, "path", path)
}

// NotHandedOver reports a takeback without a handover.
func NotHandedOver(task string) *problem.Error {
	return problem.Fail(problem.CodeNotHandedOver, "task", task)
}

// NotRunning reports that there is nothing to cancel.
func NotRunning(what string) *problem.Error {
	return problem.Fail(problem.CodeNotRunning, "task", what)
}

// OperationRunning reports that a conflicting restore or verification is running.
func OperationRunning(running string, fix hint.Hint) *problem.Error {
	return problem.Fail(problem.CodeOperationRunning, "running", running).Hint(fix)
}

// RunCancelled reports that an awaited run was cancelled.
func RunCancelled(task string, run uint64) *problem.Error {
	return problem.Fail(problem.CodeRunCancelled, "task", task, "run", run)
}

// RunFailed reports that an awaited run failed.
func RunFailed(task string, run uint64, reason phrase.Text) *problem.Error {
	return problem.Fail(problem.CodeRunFailed, "task", task, "run", run, "why", reason)
}

// RunNotFound reports an unknown run number.
func RunNotFound(task string, run uint64) *problem.Error {
	return problem.Fail(problem.CodeRunNotFound, "task", task, "run", run)
}

// RunPaused reports that the window of an awaited run closed.
func RunPaused(task string, run uint64, until phrase.Text) *problem.Error {
	return problem.Fail(problem.CodeRunPaused, "task", task, "run", run, "until", until)
}

// ShareHandedOver reports that a share is read-only because of a handover.
func ShareHandedOver(share, target string, since time.Time) *problem.Error {
	return problem.Fail(problem.CodeShareHandedOver, "share", share, "target", target, "since", since)
}

// SnapshotNotFound reports an unknown snapshot or, if snapshot is empty, that the task has none.
func SnapshotNotFound(task, snapshot string, known []string) *problem.Error {
	return problem.Fail(problem.CodeSnapshotNotFound, "task", task, "snapshot", snapshot, "known", known)
}

// TaskDisabled reports that a command needs an enabled task.
func TaskDisabled(task string) *problem.Error {
	return problem.Fail(problem.CodeTaskDisabled, "task", task)
}

// TargetNotTrusted reports that a recovered task cannot run before its target is trusted.
func TargetNotTrusted(task, target string) *problem.Error {
	return problem.Fail(problem.CodeTaskDisabled, "task", task, "untrusted", target)
}

// TaskExists reports a duplicate task. disabledAt is zero if the existing one is enabled.
func TaskExists(share, target, pool, task string, disabledAt time.Time) *problem.Error {
	return problem.Fail(problem.CodeTaskExists,
		"share", share, "target", target, "pool", pool, "task", task, "since", disabledAt)
}

// PolicyNotFound reports that there is no policy with exactly that name.
func PolicyNotFound(name string) *problem.Error {
	return problem.Fail(problem.CodePolicyNotFound, "policy", name)
}

// PolicyExists reports that the name of a new policy is taken.
func PolicyExists(policy string) *problem.Error {
	return problem.Fail(problem.CodePolicyExists, "policy", policy)
}

// PoolWithSpace describes a pool in the list of alternatives that an error offers.
func PoolWithSpace(name string, freeBytes uint64) string {
	return name + ", " + quantity.Size(freeBytes) + " free"
}

// ShareUndecided reports a subvolume that two shares could claim.
func ShareUndecided(share, task string) *problem.Error {
	return problem.Errorf(problem.CodeNoCommonSnapshot, "two shares have been called %s, and its new subvolume could continue either.", share).
		Fact("nothing is copied or pruned until you decide").
		Hint(hint.TaskRun.For(task).Switch("--full").Remark("if it continues the share of this task")).
		Hint(hint.TaskArchive.For(task).Remark("if it does not"))
}

// TasksOfShare returns the tasks of a share if err says that its name selects several.
func TasksOfShare(err error) []string {
	e, ok := errors.AsType[*problem.Error](err)
	if !ok || e.Code != problem.CodeAmbiguous || e.Args["tasks"] == "" {
		return nil
	}
	return strings.Split(e.Args["tasks"], "\n")
}
