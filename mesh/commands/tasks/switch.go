package tasks

import (
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// Switched is the result of SwitchService.
type Switched struct {
	Unchanged          bool
	Cancelled, Running int // runs that were active when the service went off
}

// SwitchService turns the replication service on or off. The setting survives a restart. Active runs
// continue unless cancel is set.
func (svc *Service) SwitchService(on, cancel, dry bool) (Switched, error) {
	var result Switched
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			result.Unchanged = me.ServiceOff == !on
			me.ServiceOff = !on
		})
	})
	if err != nil {
		return Switched{}, err
	}
	switch {
	case dry:
		return result, nil
	case !on && cancel:
		result.Cancelled = svc.Runs.CancelWhere(func(state.Run) bool { return true }, runs.ErrCancelled)
	case !on:
		result.Running = len(svc.Runs.All())
	}
	event.ServiceSwitched(on).Publish(svc.Log)
	svc.WakeUp()
	return result, nil
}
