package api

import (
	"context"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// SetGuard sets the mass-change guard of one replica, or of a share on its source.
func (a *API) SetGuard(ctx context.Context, req control.SetGuard) (control.GuardChange, error) {
	setting, err := parseGuard(req.Guard)
	if err != nil {
		return control.GuardChange{}, err
	}
	subject, err := a.findGuarded(ctx, req.Replica)
	if err != nil {
		return control.GuardChange{}, err
	}
	change, err := a.svc.Snapshots.SetGuard(ctx, subject, setting, req.DryRun)
	if err != nil {
		return control.GuardChange{}, err
	}
	endedRoutine := false
	if setting == (model.GuardSetting{}) {
		if endedRoutine, err = a.endRoutine(ctx, subject, req.DryRun); err != nil {
			return control.GuardChange{}, err
		}
	}
	if _, err := a.svc.Inventory.Ask(ctx, a.Me); err != nil { // the guard of a source reads its setting from there
		return control.GuardChange{}, err
	}
	shown := control.GuardChange{
		Replica: subject.Name, OnSource: subject.Replica == nil, Guard: apiview.Guard(setting),
		Acknowledged: change.Snapshots, Unchanged: change.Unchanged && !endedRoutine, EndedRoutine: endedRoutine,
	}
	shown.Plan = req.Would("set the guard of %s to %s and acknowledge %s", subject.Name, shown.Guard,
		quantity.Count(int64(len(change.Snapshots)), "mass change"))
	switch {
	case endedRoutine && req.DryRun:
		shown.Plan = req.Would("set the guard of %s to %s, so that its routine changes raise the alarm again", subject.Name, shown.Guard)
	case !setting.Off:
		shown.RoutineFiles = a.routineOf(subject).Limit()
	}
	return shown, nil
}

// findGuarded resolves a local replica, or else a local share that has a task.
func (a *API) findGuarded(ctx context.Context, given string) (snapshots.Subject, error) {
	r, replicaErr := a.findReplica(ctx, given)
	if replicaErr == nil || problem.AsError(replicaErr).Code != problem.CodeReplicaNotFound {
		return snapshots.OfReplica(r), replicaErr
	}
	share, err := a.findSubject(ctx, given)
	if err == nil && slices.ContainsFunc(share.Tasks, func(t state.Task) bool { return lifecycle.KindOf(t).OfShare() }) {
		return share, nil
	}
	return snapshots.Subject{}, replicaErr
}

func parseGuard(text string) (model.GuardSetting, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case control.GuardDefault:
		return model.GuardSetting{}, nil
	case control.GuardRotating:
		return model.GuardSetting{Rotating: true}, nil
	}
	percent, err := input.PercentOrOff("the guard", text)
	if err != nil {
		return model.GuardSetting{}, input.Invalid("the guard", text, "give a percentage from 1 to 100, rotating, off or default")
	}
	return model.GuardSetting{Threshold: model.Threshold(percent), Off: percent == 0}, nil
}
