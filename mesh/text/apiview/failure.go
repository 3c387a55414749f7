package apiview

import (
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
)

// failureOf returns the failure of t that no success has followed, or nil. It does not depend on what t is doing now.
func (svc *Service) failureOf(t state.Task, lag time.Duration, isLagKnown bool) *control.TaskFailure {
	failed, stands, err := svc.Inventory.StandingFailure(t)
	if err != nil {
		svc.Log.Error("failed run not read", "task", t.Name, "err", err)
	}
	if !stands {
		return nil
	}
	failure := &control.TaskFailure{Run: t.FailedRun, Code: failed.Code}
	atRest := state.Task{Settings: t.Settings, Enabled: true, Failures: 1}
	failure.State, failure.Reason = TaskState(atRest, false, lag, isLagKnown, &failed, plan.Step{})
	if e := svc.Run(failed).Error; e != nil {
		failure.Hints = e.Hints
	}
	return failure
}
