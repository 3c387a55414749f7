package tasks

import (
	"cmp"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// Run asks for a run as soon as possible.
func (svc *Service) Run(name string, full bool) (control.RunStarted, error) {
	var started control.RunStarted
	var hours plan.Hours
	var isLive bool
	err := svc.Store.Update(func(tx *state.Tx) error {
		t, err := tx.NamedTask(name)
		if err != nil {
			return err
		}
		if !t.Enabled {
			return svc.notRunnable(t)
		}
		if how, gone := svc.Members.Removed(t.Target); gone { // the run would never start
			return fail.TargetRemoved(svc.Peers.NameOf(t.Target), how, t.Name)
		}
		me, err := tx.Appliance()
		if err != nil {
			return err
		}
		if me.ServiceOff {
			return fail.ServiceOff(svc.Name())
		}
		started.Task, started.Run, started.AskedAt, hours = t.Name, max(t.NextRun, 1), time.Now().UTC(), plan.HoursOf(t.Settings)
		var live *runs.Run
		live, isLive = svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
		if isLive && !live.Stored().State.Final() && (live.Recorded() || !live.Quiet.Load()) { // a finished run stays live while it prunes
			started.Run, started.Already = numberOf(live, t), true // another run follows if the share has changed
		}
		t.RunRequested, t.FullRequested = started.AskedAt, t.FullRequested || full
		return tx.PutTask(t)
	})
	if err != nil {
		return started, err
	}
	step, allowed := svc.Steps.Get(started.Task), hours.At(time.Now(), svc.Zone())
	switch {
	case started.Already:
	case !allowed.Run:
		started.Waiting, started.Cure = allowed.Reason, shell.Command("sudo btrmesh task edit %s --window off", started.Task)
	case step.Until.IsZero() && !isLive:
		started.Waiting = step.Reason
	}
	svc.WakeUp()
	return started, nil
}

// numberOf returns the number of a live run of t. A run that has only just been registered is about to
// get the next one.
func numberOf(live *runs.Run, t state.Task) uint64 {
	return cmp.Or(live.Record().Number, t.NextRun, 1)
}

// Cancel cancels the running transfer, or withdraws a pending request for a full run.
func (svc *Service) Cancel(t state.Task) (control.TaskChange, error) {
	change := control.TaskChange{Task: new(svc.View.Task(t)), Cancelled: true}
	if live, ok := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name}); ok {
		change.Run = numberOf(live, t)
		live.Cancel(runs.ErrCancelled)
		return change, nil
	}
	if !t.FullRequested {
		return control.TaskChange{}, fail.NotRunning(t.Name)
	}
	change.Run = max(t.NextRun, 1)
	return change, svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(t.Name, func(t *state.Task) { t.FullRequested, t.RunRequested = false, time.Time{} })
	})
}
