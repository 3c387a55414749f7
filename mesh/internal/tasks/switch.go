package tasks

import (
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// SwitchService turns the replication service on or off. The setting survives a restart.
func (svc *Service) SwitchService(req control.SetService) (control.ServiceChange, error) {
	change := control.ServiceChange{On: req.On}
	err := svc.Store.Change(req.DryRun, func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			change.Unchanged = me.ServiceOff == !req.On
			me.ServiceOff = !req.On
		})
	})
	change.Plan = req.Would("switch the replication service %s", onOff[req.On])
	if err != nil || req.DryRun {
		return change, err
	}
	if !req.On && req.Now {
		change.CancelledRuns = int64(svc.Runs.CancelWhere(func(state.Run) bool { return true }, runs.ErrCancelled))
	} else if !req.On {
		change.RunningRuns = int64(len(svc.Runs.All()))
	}
	event.ServiceSwitched(req.On).Publish(svc.Log)
	svc.WakeUp()
	return change, nil
}

var onOff = map[bool]string{true: "on", false: "off"}
