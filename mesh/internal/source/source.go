// Package source is the sending side of replication. A run asks the target what it
// holds, lets plan.Next decide, sends a snapshot, and prunes the local ones.
package source

import (
	"context"
	"errors"

	"btrmesh/certs"
	"btrmesh/mesh/hook"
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// Service schedules and sends the tasks of an appliance.
type Service struct {
	*env.Env
	Inventory *inventory.Service
	Hooks     hook.Set
	// Offer opens a run with a target, which may be this appliance. leave frees the connection.
	Offer func(ctx context.Context, target certs.ID, o wire.Offer) (out *stream.Outbound, have wire.Have, leave func(), err error)
	// Ended is called when a run is over, whatever its result.
	Ended func(context.Context, *runs.Run)
	// Planned is called after each pass of the scheduler.
	Planned func()
	// Wake receives the signals of Env.WakeUp.
	Wake <-chan struct{}

	hookTurns env.Turns // by share
	setTurns  env.Turns // by set
}

// Recover schedules an early retry of the tasks with an unfinished run, as after a crash. The
// retry asks the target how that run ended.
func (svc *Service) Recover() error {
	open, err := svc.OpenRuns(state.Send, "")
	if err != nil {
		return err
	}
	return svc.Store.Update(func(tx *state.Tx) error {
		var errs []error
		for _, rec := range open {
			errs = append(errs, tx.ChangeTask(rec.Task, func(t *state.Task) { svc.reschedule(t, state.Failed) }))
		}
		return errors.Join(errs...)
	})
}
