// Package tasks adds, edits, starts, stops and hands over tasks.
package tasks

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/contact"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/snapshots"
	"btrmesh/mesh/internal/turns"
	"btrmesh/mesh/internal/view"
	membership "btrmesh/mesh/member"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/mesh/say"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Runs    *runs.Set
	Steps   *runs.Steps
	Fresh   *runs.Fresh
	Members *membership.Registry
	Peers   *peers.Set
	Contact *contact.Service
	Log     *slog.Logger
	WakeUp  func()           // makes the scheduler plan again
	Now     func() time.Time // the wall clock
	Zone    func() *time.Location

	Inventory *inventory.Service
	View      *view.Service
	Snapshots *snapshots.Service
	// Preview returns what the first run of a task that is not stored would send.
	Preview func(context.Context, state.Task) (runs.Preview, error)
	// MayTakeBack asks the target of a task whether it still accepts runs.
	MayTakeBack func(context.Context, state.Task) error
}

// Service manages the tasks of an appliance. Its methods take exact task names.
// It is safe for concurrent use.
type Service struct {
	Deps

	handovers turns.Set // keeps a handover from beginning while shares are being made writable
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// modify changes one task and renders it. verb describes the change in a dry run.
func (svc *Service) modify(
	name string, dry control.Dry, verb string, change func(*state.Tx, *state.Task) (unchanged bool, err error),
) (done control.TaskChange, err error) {
	var t state.Task
	err = svc.Store.Change(dry.DryRun, func(tx *state.Tx) (err error) {
		if t, err = tx.NamedTask(name); err != nil {
			return err
		}
		if done.Unchanged, err = change(tx, &t); err != nil {
			return err
		}
		return tx.PutTask(t)
	})
	if err != nil || dry.DryRun {
		return control.TaskChange{Plan: dry.Would("%s task %s", verb, name)}, err
	}
	done.Task = new(svc.View.Task(t))
	svc.WakeUp()
	return done, nil
}

// command applies an operator's command to t. A change ends any backoff.
func (svc *Service) command(tx *state.Tx, t *state.Task, event lifecycle.Event) (unchanged bool, err error) {
	changed, err := lifecycle.Apply(t, event, svc.Now())
	switch {
	case errors.Is(err, lifecycle.ErrHandedOver), errors.Is(err, lifecycle.ErrDisabled):
		return false, svc.notRunnable(tx, *t)
	case errors.Is(err, lifecycle.ErrNotHandedOver):
		return false, fail.NotHandedOver(t.Name)
	case errors.Is(err, lifecycle.ErrNotAShare) && t.LocalOnly:
		return false, control.Usage("%s has no target.", t.Name)
	case errors.Is(err, lifecycle.ErrNotAShare):
		return false, control.Usage("%s is a replica; only a share can be handed over.", t.Share)
	case changed:
		t.Failures, t.NextTry = 0, time.Time{}
		t.FullRequested = t.FullRequested && t.Enabled
	}
	return !changed, err
}

// notRunnable returns the error for a task that is disabled or handed over.
func (svc *Service) notRunnable(tx *state.Tx, t state.Task) error {
	if !lifecycle.PhaseOf(t).InHandover() {
		return fail.TaskDisabled(t.Name)
	}
	all, err := tx.Tasks()
	if err != nil {
		return err
	}
	target := svc.Peers.NameOf(t.Target)
	if _, pending := lifecycle.PendingHandover(t, all); pending {
		return control.Errorf(control.CodeShareHandedOver, "%s is being handed over to %s.", t.Share, target).
			Hint(shell.Command("to wait for it: sudo btrmesh task handover %s", t.Name)).
			Hint(shell.Command("to undo it: sudo btrmesh task takeback %s", t.Name))
	}
	return fail.ShareHandedOver(t.Share, target, t.HandedOver, t.Name)
}

// Edit changes the settings of a task. A new limit or window also applies to a running
// transfer.
func (svc *Service) Edit(ctx context.Context, old state.Task, req control.EditTask) (control.TaskChange, error) {
	if len(req.Set) == 0 || string(req.Set) == "{}" {
		return control.TaskChange{}, control.Usage("no setting to change was given.").Hint("btrmesh task edit --help")
	}
	settings := old.Settings
	if err := merge(&settings, req.Set); err != nil {
		return control.TaskChange{}, err
	}
	if err := checkLocalOnly(old.LocalOnly, settings); err != nil {
		return control.TaskChange{}, err
	}
	prunes, err := svc.Snapshots.Pruning(ctx, old, settings)
	if err != nil {
		return control.TaskChange{}, err
	}
	var changes []control.Fact
	change, err := svc.modify(old.Name, req.Dry, "edit", func(_ *state.Tx, t *state.Task) (unchanged bool, err error) {
		before := t.Settings
		if err := merge(&t.Settings, req.Set); err != nil {
			return false, err
		}
		changes = view.SettingChanges(before, t.Settings)
		return len(changes) == 0, nil
	})
	if err != nil {
		return change, err
	}
	change.Prunes = prunes
	if req.DryRun {
		change.Task, change.Plan.Facts = new(svc.View.Task(old)), changes
		if prunes != nil {
			change.Plan.Facts = append(changes, control.Fact{Name: "snapshots", Text: say.Pruning(*prunes)})
		}
		return change, nil
	}
	change.Changes = changes
	if live, ok := svc.Runs.Get(runs.Key{Side: state.Send, Task: change.Task.Name}); ok {
		change.Run = live.Stored().Number
	}
	event.TaskEdited(change.Task.Name, len(changes)).Publish(svc.Log)
	return change, nil
}

// Enable enables a task.
func (svc *Service) Enable(name string, dry control.Dry) (control.TaskChange, error) {
	return svc.setEnabled(name, dry, "enable", lifecycle.Enable)
}

// Disable disables a task. A running transfer continues unless req.Now is set.
func (svc *Service) Disable(ctx context.Context, t state.Task, req control.DisableTask) (control.TaskChange, error) {
	if req.Release {
		return svc.release(ctx, t, req.Dry)
	}
	change, err := svc.setEnabled(t.Name, req.Dry, "disable", lifecycle.Disable)
	if err != nil || req.DryRun {
		return change, err
	}
	if live, ok := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name}); ok {
		change.Run, change.Cancelled = live.Record().Number, req.Now
		if req.Now {
			live.Cancel(runs.ErrCancelled)
		}
	}
	return change, nil
}

func (svc *Service) setEnabled(name string, dry control.Dry, verb string, cmd lifecycle.Event) (control.TaskChange, error) {
	change, err := svc.modify(name, dry, verb, func(tx *state.Tx, t *state.Task) (bool, error) {
		if cmd == lifecycle.Enable && t.Phase == task.Archived {
			if err := svc.checkNotReplaced(tx, *t); err != nil {
				return false, err
			}
		}
		return svc.command(tx, t, cmd)
	})
	if err == nil && !dry.DryRun && !change.Unchanged {
		event.TaskSwitched(name, change.Task.Enabled).Publish(svc.Log)
	}
	return change, err
}
