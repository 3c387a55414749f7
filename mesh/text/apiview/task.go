package apiview

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Tasks renders the tasks that are not archived.
func (svc *Service) Tasks() ([]control.Task, error) { return svc.tasks(false) }

// ArchivedTasks renders the archived tasks.
func (svc *Service) ArchivedTasks() ([]control.Task, error) { return svc.tasks(true) }

func (svc *Service) tasks(archived bool) ([]control.Task, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	all = slices.DeleteFunc(all, func(t state.Task) bool { return (t.Phase == task.Archived) != archived })
	tree := svc.treeFor(all...)
	list := make([]control.Task, len(all))
	for i, t := range all {
		list[i] = svc.task(t, tree)
	}
	sharetree.MarkParts(list, func(t *control.Task) (string, string, *string) { return t.Pool, t.Share, &t.PartOf })
	return list, err
}

// Task renders one task.
func (svc *Service) Task(t state.Task) control.Task { return svc.task(t, svc.treeFor(t)) }

// treeFor derives the tree only from the reports of both ends of the tasks.
func (svc *Service) treeFor(tasks ...state.Task) *sharetree.Tree {
	isTarget := map[certs.ID]bool{}
	hasRelay := false // its copy is as old as the share on a third member
	for _, t := range tasks {
		isTarget[t.Target] = true
		hasRelay = hasRelay || lifecycle.KindOf(t) == lifecycle.Relay
	}
	return sharetree.Of(svc.Inventory.Among(func(id certs.ID) bool { return isTarget[id] || hasRelay }))
}

// Lateness judges the lag of a task. One without a lag is not late, and one to a rotating disk only if that is overdue.
func Lateness(t control.Task) health.Severity {
	if t.LagSeconds == nil {
		return health.OK
	}
	return health.LatenessOfTask(quantity.Seconds(*t.LagSeconds), t.TaskSettings)
}

// IsLate reports whether an enabled task is behind its schedule, or its copy is late for another reason.
func IsLate(t control.Task) bool {
	return t.Enabled && (Lateness(t) != health.OK || t.Health.State == copystate.Late)
}

// removedTargetHints returns the commands that replace a task to a removed appliance. A policy replaces its own tasks
// as soon as it has a place, so one that the owner added would be a duplicate.
func (svc *Service) removedTargetHints(t state.Task) hint.List {
	if t.Policy == "" {
		return hint.List{
			hint.TaskAdd.For(t.Share).WithBlank("--to", "APPLIANCE").With("--every", input.SecondsText(t.EverySeconds)),
			hint.TaskDisable.For(t.Name).Switch("--release").Intro("then"),
		}
	}
	for _, g := range svc.Inventory.ReportOf(svc.Me).Goals {
		if g.Share.Subvolume == t.ShareUUID && !g.Hint.IsZero() {
			return hint.List{g.Hint}
		}
	}
	return hint.List{hint.PolicyShow.For(t.Policy)}
}

// task renders a task for a list.
func (svc *Service) task(t state.Task, tree *sharetree.Tree) control.Task {
	shown := control.Task{
		Name: t.Name, Share: t.Share, Pool: t.PoolName, Target: svc.Peers.NameOf(t.Target), TargetPool: t.TargetPool,
		TaskSettings: t.Settings, Phase: lifecycle.PhaseOf(t), Policy: t.Policy, BacklogProblem: t.BacklogProblem,
		Enabled: t.Enabled, Replica: t.Replica() + "@" + svc.Name(),
		ChangedAt: t.Changed, ShareUUID: t.ShareUUID, Relay: !lifecycle.KindOf(t).OfShare(),
	}
	if t.LocalOnly {
		shown.LocalOnly, shown.Target, shown.Replica, shown.KeepTarget = true, "", "", ""
	}
	record, err := shares.Get(svc.Store, t)
	if err != nil {
		svc.Log.Error("share record not read", "task", t.Name, "err", err)
	}
	if record.Guard != (state.ShareGuard{}) {
		shown.Guard = Guard(shares.Guard(record))
	}
	shown.RoutineFiles = model.Routine(record.Routine).Limit()
	shown.StandIn = !t.LocalOnly && record.Home == t.Target
	if lifecycle.PhaseOf(t).InHandover() {
		shown.HandedOverAt = record.Handover.Began
	}
	entry := svc.Inventory.Task(t)
	shown.ShareLeft = entry.Of(record).HasLeft()
	if scanned, ok := tree.Writer(entry.Route()); ok && scanned.Share == entry.Share && scanned.ShareName != record.Renamed.From {
		shown.Share = scanned.ShareName // the stored name changes only with the next run
	}
	missing := tree.Missing(entry)
	lag, known := plan.Lag(svc.Fresh.Task(t), svc.Now())
	known = known && !missing
	if known {
		shown.LagSeconds = new(lag.Seconds())
	}
	last := svc.lastEnded(t)
	if last != nil {
		shown.Last = new(svc.Run(*last))
		if t.Failures > 0 && shown.Last.Error != nil {
			shown.Code, shown.Hints = shown.Last.Error.Code, shown.Last.Error.Hints
		}
		shown.Last.Error = nil // keeps lists small; Reason summarises it
		if at := svc.Fresh.Latest(runs.FreshKey{Task: t.Name}, last.Ended); at.After(last.Ended) {
			shown.Last.Result, shown.Last.Ended = control.ResultUnchanged, at
		}
	}
	step := svc.Steps.Get(t.Name)
	live, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
	if running && !live.Recorded() { // it is still checking for changes
		running, step = false, plan.Step{}
	}
	if running {
		shown.Progress = new(svc.Run(live.Record()))
		shown.PlaceProgress = svc.placeProgressOf(t)
	} else {
		shown.NextAt = step.Until
	}
	shown.State, shown.Reason = TaskState(t, running, lag, known, last, step)
	shown.Failure = svc.failureOf(t, lag, known)
	if shown.State == control.StateFailed && last.Code == "" {
		shown.Hints = hint.List{hint.TaskRun.For(t.Name).Switch("--wait")}
	}
	switch name, _ := plan.InvalidSetting(t.Settings); name {
	case "window":
		shown.Hints = hint.List{hint.TaskEdit.For(t.Name).WithBlank("--window", "WINDOW")}
	case "schedule":
		shown.Hints = hint.List{hint.TaskEdit.For(t.Name).WithBlank("--schedule", "SCHEDULE")}
	}
	if !running && (step.Away || tree.IsAway(entry) && !step.Blocked) {
		shown.State, shown.Reason = control.StateAway, plan.AwayReason
		shown.Code, shown.Hints, shown.NextAt = "", nil, time.Time{}
		if svc.Inventory.IsAsleep(t) {
			shown.Reason = plan.AsleepReason
		}
	}
	if part, pending := svc.pendingPart(t); pending {
		shown.Phase = task.HandingOver
		shown.State = control.StateWaiting
		shown.Reason = phrase.Sprintf("the handover of %s is not complete", part.Share)
		shown.Hints = hint.List{repeatHandover(t, shown.Target)}
	}
	if missing && t.Failures == 0 && !running {
		shown.Reason = phrase.Sprintf("the replica is missing on %s", shown.Target)
	}
	scanned, _ := tree.Writer(entry.Route())
	if missing && scanned.Drift == inventory.Replaced && shown.Code == problem.CodeNoCommonSnapshot {
		shown.Hints = replacedHints(scanned)
	}
	l, isShare := tree.LinkOf(scanned)
	shown.Returned = isShare && !t.Enabled && l.HasReturned()
	if isShare && shown.Code != "" {
		shown.Hints = svc.FailureHints(l, shown.Hints)
	}
	if how, gone := svc.Members.Removed(t.Target); gone && t.Enabled { // a replica on a removed appliance does not count
		shown.LagSeconds, shown.NextAt = nil, time.Time{}
		shown.State, shown.Reason, shown.Code = control.StateRefused, phrase.Sprintf("%s was %s", shown.Target, how), problem.CodePeerRemoved
		shown.Hints = svc.removedTargetHints(t)
		shown.Failure = nil
	}
	if reasonIsStep := shown.Reason != "" && shown.Reason.String() == step.Reason; reasonIsStep {
		shown.QueuePosition = step.Position
		shown.ReasonHasNextAt = step.Kind == plan.Wait && !step.Until.IsZero()
	}
	if t.LocalOnly || entry.Kind == lifecycle.Restore {
		return shown
	}
	return svc.withHealth(shown, tree, svc.Inventory.Live(tree.Inventory, t))
}

// withHealth adds the state of the copy of a task. That replaces StateOK if the copy has a problem, unless the task is
// a relay that has forwarded all that it got.
func (svc *Service) withHealth(shown control.Task, tree *sharetree.Tree, live inventory.Task) control.Task {
	shown.Health = svc.CopyHealth(health.OfTask(tree, live, svc.Now()))
	awaitsOrigin := shown.Relay && (shown.Health.State == copystate.Late || shown.Health.State == copystate.Orphaned)
	if shown.State == control.StateOK && shown.Health.State.IsProblem() && !awaitsOrigin {
		shown.State = control.State(shown.Health.State)
		shown.Reason = shown.Health.Text
		if shown.Failure != nil {
			shown.Code = shown.Failure.Code
			shown.Hints = shown.Failure.Hints
		}
	}
	if room := svc.RoomHints(live); len(room) > 0 {
		shown.Hints = shown.Hints.Append(room...)
		if shown.Failure != nil {
			shown.Failure.Hints = shown.Failure.Hints.Append(room...)
		}
	}
	return shown
}

// pendingPart returns a task that t, which has sent its own final state, still waits for.
func (svc *Service) pendingPart(t state.Task) (state.Task, bool) {
	if lifecycle.PhaseOf(t) != task.HandedOver {
		return state.Task{}, false
	}
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		svc.Log.Error("tasks not read", "err", err)
	}
	return table.PendingHandover(t)
}

// replacedHints returns the hints for a task whose share was replaced and whose replica is gone.
func replacedHints(t inventory.Task) hint.List {
	full := hint.TaskRun.For(t.Name).Switch("--full")
	if t.Remnant == "" {
		return hint.List{full}
	}
	restore := hint.Restore.For(t.Name).With("--at", t.Remnant).With("--as", t.ShareName+"-restored")
	return hint.List{restore, full.Intro("or replicate the new share instead")}
}

// lastEnded returns the newest finished run of a task, or nil.
func (svc *Service) lastEnded(t state.Task) *state.Run {
	last, err := state.Read(svc.Store, func(tx *state.Tx) (*state.Run, error) {
		last, found, err := tx.LastEndedRun(t.Name)
		if !found {
			return nil, err
		}
		return &last, err
	})
	if err != nil {
		svc.Log.Error("last run not read", "task", t.Name, "err", err)
	}
	return last
}

// TaskState says what the scheduler does with a task, and why. A current obstacle takes precedence
// over an earlier failure.
func TaskState(t state.Task, running bool, lag time.Duration, known bool, last *state.Run, step plan.Step) (control.State, phrase.Text) {
	if step.Running && !running { // the run has ended since the plan was made
		step = plan.Step{}
	}
	held := step.Kind == plan.Wait && (step.Until.IsZero() || t.Busy != "") // it waits for an event, not for a time
	failed := t.Failures > 0 && last != nil && !held
	why := phrase.Of(step.Reason)
	switch {
	case t.Busy != "":
		why = phrase.Of(t.Busy)
	case failed && (last.State == state.Done || last.State == state.Paused):
		// An interrupted run stays open until the target says how it ended, so last is an earlier one.
		why = "its last run was interrupted, and is retried automatically"
	case failed:
		why = runs.ReasonOf(*last)
	}
	switch every := health.Interval(t.Settings); {
	case running:
		return control.StateSending, ""
	case !t.Enabled:
		return control.StateDisabled, ""
	case failed && inventory.FaultOf(*last).IsRefusal():
		return control.StateRefused, why
	case step.Kind == plan.Pause && (!known || !plan.Late(lag, every)):
		return control.StatePaused, phrase.Of(strings.TrimPrefix(step.Reason, "paused "))
	case known && plan.Late(lag, every) && t.MayBeAway() && failed:
		return control.StateFailed, why
	case known && plan.Late(lag, every) && t.MayBeAway() && !health.IsOverdue(lag, t.Settings):
		return control.StateWaiting, cmp.Or(why, "to catch up")
	case known && plan.Late(lag, every):
		return control.StateLate, why
	case failed:
		return control.StateFailed, why
	case !known || held:
		return control.StateWaiting, why
	}
	return control.StateOK, ""
}

func repeatHandover(t state.Task, target string) hint.Hint {
	return step.HandOver(target, t.PoolName+":"+t.Share)
}
