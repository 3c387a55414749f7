package api

import (
	"context"
	"errors"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
)

// HandOver runs a task and then begins the planned move of its share to the target. The daemon completes it.
func (a *API) HandOver(ctx context.Context, req control.TaskRequest) (control.TaskChange, error) {
	planned, err := a.planHandover(ctx, req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	h, err := a.beginHandover(ctx, planned.Task, req.Dry, func(string, uint64) error { return nil })
	if err != nil {
		return control.TaskChange{}, err
	}
	return a.showHandover(h, req.Would("hand over the share of task %s", h.Task.Name)), nil
}

// FollowHandOver is like HandOver, but sends the progress until the handover is complete.
func (a *API) FollowHandOver(ctx context.Context, req control.TaskRequest, send func(control.Handover) error) error {
	planned, err := a.planHandover(ctx, req.Task)
	if err != nil {
		return err
	}
	for _, warning := range describeNotices(a.svc.Failover.FreezeNotices(planned.Share)) {
		if err := send(control.Handover{Caveat: warning}); err != nil {
			return err
		}
	}
	var progress control.Handover
	h, err := a.beginHandover(ctx, planned.Task, req.Dry, func(task string, number uint64) (err error) {
		if progress.Run, err = a.RunAt(task, number); err != nil {
			return err
		}
		return send(progress)
	})
	if err != nil {
		return err
	}
	if !req.DryRun {
		progress.Begun = true
		h, err = a.svc.Tasks.AwaitHandover(ctx, h, func(pending state.Task) error {
			progress.Waiting = a.svc.View.Task(pending).Reason
			progress.Step = ""
			if files := a.svc.Tasks.Runs.Searched(pending.Name); files > 0 {
				progress.Step = pending.Share + ": " + openfiles.Checked(files).String()
			}
			return send(progress)
		})
		if err != nil {
			return err
		}
	}
	progress.Waiting = ""
	progress.Done = new(a.showHandover(h, req.Would("hand over the share of task %s", h.Task.Name)))
	return send(progress)
}

func (a *API) planHandover(ctx context.Context, task string) (tasks.Handover, error) {
	t, err := a.resolveTask(task)
	if err != nil {
		return tasks.Handover{}, err
	}
	if err := requireBtrfs(t.TargetPool); err != nil {
		return tasks.Handover{}, err
	}
	planned, err := a.svc.Tasks.HandOver(ctx, t, true, nil)
	if err != nil {
		return tasks.Handover{}, err
	}
	if !planned.Unchanged { // repeating a handover does not need the target
		if err := a.svc.Failover.CheckStillHeld(ctx, planned); err != nil {
			return tasks.Handover{}, err
		}
	}
	return planned, nil
}

func (a *API) beginHandover(ctx context.Context, t state.Task, dry control.Dry, watch func(string, uint64) error) (tasks.Handover, error) {
	h, err := a.svc.Tasks.HandOver(ctx, t, dry.DryRun, watch)
	if failed, ok := errors.AsType[*tasks.RunError](err); ok {
		return tasks.Handover{}, control.RunError(a.svc.View.Run(failed.Run))
	}
	return h, err
}

// TakeBack undoes HandOver.
func (a *API) TakeBack(ctx context.Context, req control.TaskRequest) (control.TaskChange, error) {
	t, err := a.resolveTask(req.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	if err := a.svc.Failover.CheckTakeBack(ctx, t); err != nil {
		return control.TaskChange{}, err
	}
	h, err := a.svc.Tasks.TakeBack(ctx, t, req.DryRun)
	if err != nil {
		return control.TaskChange{}, err
	}
	return a.showHandover(h, req.Would("take back the share of task %s", t.Name)), nil
}

// showHandover renders the tasks of a handover. dryRun is nil for a real one.
func (a *API) showHandover(h tasks.Handover, dryRun *control.Plan) control.TaskChange {
	change := control.TaskChange{Plan: dryRun}
	if dryRun == nil {
		change.Task = new(a.svc.View.Task(h.Task))
		change.Unchanged = h.Unchanged
	}
	for _, t := range h.Nested {
		change.Nested = append(change.Nested, a.svc.View.Task(t))
	}
	if len(h.Omitted) > 0 {
		change.Warnings = []string{"the handover omits the nested subvolumes " + btrfs.Some(h.Omitted)}
	}
	forgotten := describeNotices(a.svc.Failover.FreezeNotices(h.Share))
	change.Warnings = append(change.Warnings, forgotten...)
	if dryRun != nil {
		dryRun.Facts = say.Warnings(forgotten)
	}
	return change
}
