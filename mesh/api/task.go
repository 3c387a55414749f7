package api

import (
	"cmp"
	"context"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/stall"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/warning"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Tasks lists the tasks of this appliance.
func (a *API) Tasks(ctx context.Context, req control.TasksRequest) ([]control.Task, error) {
	if req.Archived && req.On != "" {
		return nil, problem.BadFlags("--archived cannot be used with --on.")
	}
	if req.Archived {
		return a.svc.View.ArchivedTasks()
	}
	local := func(context.Context) ([]control.Task, error) { return a.svc.View.Tasks() }
	all, err := overMesh(ctx, a, control.Where{On: req.On}, places.Tasks, local, func(*control.Task, string, time.Time) {})
	return seq.Filter(all, func(t control.Task) bool {
		return (!req.Enabled || t.Enabled) && (!req.Disabled || !t.Enabled) && (!req.Late || apiview.IsLate(t))
	}), err
}

// Task returns the details of one task.
func (a *API) Task(ctx context.Context, req control.TaskRequest) (control.Task, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.Task{}, err
	}
	inv, err := a.svc.Inventory.Refresh(stall.Hurry(ctx), peers.SurveyTime)
	if err != nil {
		return control.Task{}, err
	}
	shown := a.svc.View.Task(t).WithFileNames(ctx)
	shown.CreatedAt, shown.ReplicaPath = t.Created, t.ReplicaPath
	if !t.Base.IsZero() && !t.LocalOnly && !inv.Missing(a.svc.Inventory.Task(t)) {
		shown.Base = t.LastCommitted
	}
	if run := cmp.Or(shown.Progress, shown.Last); run != nil {
		shown.Streams = run.Streams()
	}
	return shown, nil
}

// EditTask changes the settings of a task.
func (a *API) EditTask(ctx context.Context, req control.EditTask) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	if len(req.Set) == 0 || string(req.Set) == "{}" {
		return control.TaskChange{}, problem.Usage("no setting to change was given.").Hint(hint.TaskEdit.Help())
	}
	patch, err := tasks.ParsePatch(req.Set)
	if err != nil {
		return control.TaskChange{}, err
	}
	bound, err := a.bindIgnored(ctx, &patch)
	if err != nil {
		return control.TaskChange{}, err
	}
	edited, err := a.svc.Tasks.Edit(ctx, t, patch, req.DryRun)
	if err != nil {
		return control.TaskChange{}, err
	}
	change := a.showChange(edited.Change, req.Would("edit task %s", t.Name))
	change.History = a.svc.View.History(edited.Loss)
	change.Caveats = append(unmetByTask(t, patch.Apply(control.TaskSettings{})), bound...)
	if req.DryRun {
		change.Task = new(a.svc.View.Task(t))
		change.Plan.Facts = append(editFacts(edited, change.History.Pruning()), change.Plan.Facts...)
		if say.ConcernsHistory(change.History) {
			change.Plan.Facts = append(change.Plan.Facts, a.style().EditedHistory(change.History)...)
		}
	} else {
		change.Changes = apiview.SettingChanges(edited.Old, edited.Task.Settings)
	}
	if setsIgnored(patch) {
		change = a.withIgnored(ctx, change, edited.Task)
	}
	return change, nil
}

// editFacts lists the changed settings and the snapshots that they delete. prunes may be nil.
func editFacts(edited tasks.Edited, prunes *control.Pruning) []control.Fact {
	facts := apiview.SettingChanges(edited.Old, edited.Task.Settings)
	if prunes != nil {
		facts = append(facts, control.Fact{Name: "snapshots", Text: phrase.Of(say.Pruning(*prunes))})
	}
	return facts
}

// style returns the style for the facts of a plan that have times.
func (a *API) style() say.Style { return say.Style{Zone: a.Zone()} }

// showChange renders the result of a command. dryRun is nil for a real one.
func (a *API) showChange(c tasks.Change, dryRun *control.Plan) control.TaskChange {
	var parts []control.Task
	var names []string
	for _, t := range c.Parts {
		parts = append(parts, a.svc.View.Task(t))
		names = append(names, t.Name)
	}
	if dryRun == nil {
		return control.TaskChange{Task: new(a.svc.View.Task(c.Task)), Nested: parts, Unchanged: c.Unchanged, Run: c.Run, Cancelled: c.Cancelled}
	}
	if len(names) > 0 {
		dryRun.Facts = append(dryRun.Facts, control.Fact{Name: "nested", Text: phrase.Sprintf("the same for %s", btrfs.Some(names))})
	}
	return control.TaskChange{Plan: dryRun, Nested: parts}
}

// EnableTask enables a task.
func (a *API) EnableTask(ctx context.Context, req control.TaskRequest) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	change, err := a.svc.Tasks.Enable(ctx, t.Name, req.DryRun)
	if err != nil {
		return control.TaskChange{}, err
	}
	if (t.Policy != "" || t.Phase == task.Archived) && !req.DryRun { // the last reconciliation has reported the missing copy
		if err := a.svc.Policies.Reconcile(ctx); err != nil {
			a.Log.Warn("policies not applied", "err", err)
		}
	}
	return a.showChange(change, req.Would("enable task %s", t.Name)), nil
}

// DisableTask disables a task. Tasks are never deleted, so that their history stays.
func (a *API) DisableTask(ctx context.Context, req control.DisableTask) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	if req.Release {
		return a.releaseTask(ctx, t, req.Dry)
	}
	change, err := a.svc.Tasks.Disable(ctx, t.Name, req.DryRun)
	if err != nil {
		return control.TaskChange{}, err
	}
	return a.showChange(change, req.Would("disable task %s", t.Name)), nil
}

func (a *API) releaseTask(ctx context.Context, t state.Task, dry control.Dry) (control.TaskChange, error) {
	released, err := a.svc.Tasks.Release(ctx, t, dry.DryRun)
	if err != nil {
		return control.TaskChange{}, err
	}
	change := a.showChange(released.Change, dry.Would("disable task %s", t.Name))
	if !dry.DryRun {
		change.Released = new(int64(released.Count))
		return change, nil
	}
	for _, name := range released.Doomed {
		change.Plan.Actions = append(change.Plan.Actions, control.Action{Do: control.ActionDelete, Kind: "snapshot", Subject: name})
	}
	return change, nil
}

// RenameTask renames a task.
func (a *API) RenameTask(ctx context.Context, req control.RenameTask) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	change, err := a.svc.Tasks.Rename(ctx, t, req.Name, req.DryRun)
	if err != nil {
		return control.TaskChange{}, err
	}
	if change.Unchanged {
		return a.showChange(change, nil), nil
	}
	return a.showChange(change, req.Would("rename task %s to %s", t.Name, req.Name)), nil
}

// ArchiveTask stops a task and hides it from lists.
func (a *API) ArchiveTask(ctx context.Context, req control.TaskRequest) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	change, err := a.svc.Tasks.Archive(ctx, t.Name, req.DryRun)
	if err != nil {
		return control.TaskChange{}, err
	}
	if t.Policy == "" && !req.DryRun { // the tasks around it may now exclude its share
		if err := a.svc.Policies.Reconcile(ctx); err != nil {
			a.Log.Warn("policies not applied", "err", err)
		}
	}
	return a.showChange(change, req.Would("archive task %s", t.Name)), nil
}

// RunTask requests a run of a task, and of those for its nested subvolumes, as soon as possible.
func (a *API) RunTask(ctx context.Context, req control.RunTask) (control.RunStarted, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.RunStarted{}, err
	}
	a.svc.VaultJobs.RetryOutages(ctx, t)
	requests, err := a.svc.Tasks.Run(ctx, t, req.Full)
	if err != nil {
		return control.RunStarted{}, err
	}
	started := describeRunRequest(requests[0])
	for _, inner := range requests[1:] {
		started.Nested = append(started.Nested, describeRunRequest(inner))
	}
	return started, nil
}

func describeRunRequest(requested tasks.RunRequest) control.RunStarted {
	started := control.RunStarted{
		Task: requested.Task, Run: requested.Run, AskedAt: requested.AskedAt, Already: requested.Already, Waiting: requested.Waiting,
	}
	if requested.OutsideWindow {
		started.Cure = hint.TaskEdit.For(requested.Task).With("--window", "off")
	}
	return started
}

// CancelTask cancels the running restore of a task, or else its run.
func (a *API) CancelTask(ctx context.Context, req control.CancelTask) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	if restore := a.svc.Restores.RunningRestore(t); restore != nil {
		restore.Cancel()
		err := follow(ctx, restore, describeOutcome, func(control.Operation) error { return nil })
		return control.TaskChange{Task: new(a.svc.View.Task(t)), Cancelled: true}, err
	}
	before := a.svc.View.Task(t) // with the progress of the run
	change, err := a.svc.Tasks.Cancel(t)
	if err != nil {
		return control.TaskChange{}, err
	}
	return control.TaskChange{Task: &before, Run: change.Run, Cancelled: change.Cancelled}, nil
}

// Conflicts lists the files that changed since the last replicated snapshot.
func (a *API) Conflicts(ctx context.Context, req control.TaskRequest) (control.Conflicts, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.Conflicts{}, err
	}
	found, err := a.svc.Tasks.Conflicts(ctx, t)
	if err != nil {
		return control.Conflicts{}, err
	}
	shown := control.Conflicts{
		Task: t.Name, Share: found.Share.Name, Path: found.Share.Path, Base: found.Base, Count: int64(found.Count),
		Files: []control.ConflictFile{},
	}
	for _, f := range found.Files {
		shown.Files = append(shown.Files, control.ConflictFile{Path: f.Path, New: f.New, Bytes: f.Size, ModifiedAt: f.Modified})
	}
	return shown, nil
}

// Lags returns the lag samples of a task for the last day, in seconds, oldest first.
func (a *API) Lags(task string) []float64 { return a.svc.Warnings.Lags(task) }

// LagInterval is the time between two samples of Lags.
const LagInterval = warning.LagInterval
