package api

import (
	"cmp"
	"context"
	"strings"

	"btrmesh/internal/setting"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/monitor"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/tasks"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/peers"
)

// Tasks lists the tasks of this appliance.
func (a *API) Tasks(_ context.Context, req control.TasksRequest) ([]control.Task, error) {
	if req.Archived {
		return a.svc.View.ArchivedTasks()
	}
	all, err := a.svc.View.Tasks()
	return seq.Filter(all, func(t control.Task) bool {
		late := t.Enabled && view.Lateness(t) != health.OK // a late task may be sending
		return (!req.Enabled || t.Enabled) && (!req.Disabled || !t.Enabled) && (!req.Late || late)
	}), err
}

// Task returns the details of one task.
func (a *API) Task(ctx context.Context, req control.TaskRequest) (control.Task, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.Task{}, err
	}
	inv, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return control.Task{}, err
	}
	shown := a.svc.View.Task(t)
	shown.CreatedAt, shown.ReplicaPath = t.Created, t.ReplicaPath
	if !t.Base.IsZero() && !t.LocalOnly && !inv.Missing(a.svc.Inventory.Task(t)) {
		shown.Base = t.LastCommitted
	}
	if run := cmp.Or(shown.Progress, shown.Last); run != nil {
		shown.Streams = run.Streams()
	}
	all, err := a.Tasks(ctx, control.TasksRequest{})
	its := seq.Filter(a.sharesWith(ctx, nil), func(s control.Share) bool {
		return s.Pool == shown.Pool && s.Name == shown.Share
	})
	shown.Warnings = monitor.LeftOut(its, append([]control.Task{shown}, all...))
	return shown, err
}

// AddTask adds a task after checking that it can run.
func (a *API) AddTask(ctx context.Context, req control.AddTask) (control.TaskChange, error) {
	ends, err := a.resolveEnds(ctx, &req)
	if err != nil {
		return control.TaskChange{}, err
	}
	change, _, err := a.svc.Tasks.Add(ctx, req, ends, false)
	return change, err
}

// resolveEnds finds the share and the target of a new task. It moves a pool in req.To to req.Pool.
func (a *API) resolveEnds(ctx context.Context, req *control.AddTask) (tasks.Ends, error) {
	ends, err := a.findSendable(ctx, req.Share)
	if err != nil {
		return ends, err
	}
	ends.Settings = setting.Defaults(req.LocalOnly)
	to, pool, _ := strings.Cut(req.To, ":")
	req.Pool = cmp.Or(req.Pool, pool)
	switch {
	case pool != "" && pool != req.Pool:
		err = control.Usage("two target pools were given: %s and %s.", pool, req.Pool)
	case !req.LocalOnly:
		ends.Target, err = a.resolvePeer(to)
	case to != "" || req.Pool != "" || !ends.From.IsZero():
		err = control.Usage("a local-only task takes a share and no target.")
	}
	return ends, err
}

// EditTask changes the settings of a task.
func (a *API) EditTask(ctx context.Context, req control.EditTask) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	return a.svc.Tasks.Edit(ctx, t, req)
}

// EnableTask enables a task.
func (a *API) EnableTask(_ context.Context, req control.TaskRequest) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	return a.svc.Tasks.Enable(t.Name, req.Dry)
}

// DisableTask disables a task. Tasks are never deleted, so that their history stays.
func (a *API) DisableTask(ctx context.Context, req control.DisableTask) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	return a.svc.Tasks.Disable(ctx, t, req)
}

// RenameTask renames a task.
func (a *API) RenameTask(ctx context.Context, req control.RenameTask) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	return a.svc.Tasks.Rename(ctx, t, req.Name, req.Dry)
}

// ArchiveTask stops a task and hides it from lists.
func (a *API) ArchiveTask(_ context.Context, req control.TaskRequest) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	return a.svc.Tasks.Archive(t.Name, req.Dry)
}

// RunTask requests a run as soon as possible.
func (a *API) RunTask(_ context.Context, req control.RunTask) (control.RunStarted, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.RunStarted{}, err
	}
	requested, err := a.svc.Tasks.Run(t, req.Full)
	if err != nil {
		return control.RunStarted{}, err
	}
	started := control.RunStarted{
		Task: requested.Task, Run: requested.Run, AskedAt: requested.AskedAt, Already: requested.Already, Waiting: requested.Waiting,
	}
	if requested.OutsideWindow {
		started.Cure = shell.Command("sudo btrmesh task edit %s --window off", requested.Task)
	}
	return started, nil
}

// CancelTask cancels the running restore of a task, or else its run.
func (a *API) CancelTask(ctx context.Context, req control.CancelTask) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	if restore := a.svc.Recovery.RunningRestore(t); restore != nil {
		restore.Cancel()
		err := follow(ctx, restore, func(control.Operation) error { return nil })
		return control.TaskChange{Task: new(a.svc.View.Task(t)), Cancelled: true}, err
	}
	return a.svc.Tasks.Cancel(t)
}

// Conflicts lists the files that changed since the last replicated snapshot.
func (a *API) Conflicts(ctx context.Context, req control.TaskRequest) (control.Conflicts, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.Conflicts{}, err
	}
	return a.svc.Tasks.Conflicts(ctx, t)
}

// Lags returns the lag samples of a task for the last day, in seconds, oldest first.
func (a *API) Lags(task string) []float64 { return a.svc.Monitor.Lags(task) }

// LagInterval is the time between two samples of Lags.
const LagInterval = monitor.LagInterval
