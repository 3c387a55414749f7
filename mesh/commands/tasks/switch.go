package tasks

import (
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// Switched is the result of SwitchService.
type Switched struct {
	Unchanged bool
	Stopped   int // runs that were active when the service went off
}

// SwitchService turns the replication service on or off. The setting survives a restart. Active runs
// pause at a checkpoint.
func (svc *Service) SwitchService(on, dry bool) (Switched, error) {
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
	if dry {
		return result, nil
	}
	if !on {
		result.Stopped = svc.stopRuns()
	}
	event.ServiceSwitched(on).Publish(svc.Log)
	svc.WakeUp()
	return result, nil
}

// stopRuns pauses the transfers from other appliances. It also counts those of local tasks, which the scheduler pauses.
func (svc *Service) stopRuns() (count int) {
	for _, run := range svc.Runs.All() {
		switch rec := run.Record(); {
		case rec.State >= state.Committing:
		case rec.Side == state.Send:
			count++
		case rec.Peer != svc.Me:
			run.Cancel(runs.ErrTurnedOff)
			count++
		}
	}
	return count
}
