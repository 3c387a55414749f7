// Package tasks adds, edits, starts, stops and hands over tasks.
//
// A relay maintains the tasks of its parts. planRelay finds them by UUID in the record of the newest received snapshot.
package tasks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/step"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/shares"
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
	Snapshots *snapshots.Service
	Keys      shares.Keys
	// Preview returns what the first run of a task that is not stored would send.
	Preview func(context.Context, state.Task) (runs.Preview, error)
	// MayTakeBack asks the target of a task whether it still accepts runs.
	MayTakeBack func(context.Context, state.Task) error
	// ReversionStopped returns the error that ended the last attempt to revert a subvolume, or nil.
	ReversionStopped func(share btrfs.UUID) error
	// Question makes the next run of a task ask its target even if that is a vault and the share is unchanged.
	Question func(state.Task)
	// RequestRound makes the next runs or snapshots of the tasks run the hooks anew.
	RequestRound func([]state.Task) error
	// VaultOutage returns why the vault of a task has been unusable since the last Question, or nil.
	VaultOutage func(state.Task) error
}

// Service manages the tasks of an appliance. Its methods take exact task names.
// It is safe for concurrent use.
type Service struct {
	Deps

	relays    operation.Turns // makes relays and their followers be added one at a time
	handovers operation.Turns // keeps a handover from beginning while shares are being made writable
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// Change is the result of a command on one task.
type Change struct {
	Task      state.Task   // as the command leaves it, or would in a dry run
	Parts     []state.Task // its followers, which the command also changes
	Unchanged bool
	Run       uint64 // the number of its active run, if the command concerns that
	Cancelled bool   // Run was told to stop
}

// modification changes a task that is about to be stored.
type modification func(*state.Tx, *state.Task) (unchanged bool, err error)

// modify changes one task in a transaction.
func (svc *Service) modify(name string, dry bool, change modification) (Change, error) {
	var done Change
	err := svc.Store.Change(dry, func(tx *state.Tx) (err error) {
		if done.Task, err = tx.NamedTask(name); err != nil {
			return err
		}
		if done.Unchanged, err = change(tx, &done.Task); err != nil {
			return err
		}
		return tx.PutTask(done.Task)
	})
	if err != nil {
		return Change{}, err
	}
	if !dry {
		svc.WakeUp()
	}
	return done, nil
}

// note applies an event to the share of a task.
func (svc *Service) note(name string, event shares.Event) error {
	_, err := svc.modify(name, false, func(tx *state.Tx, t *state.Task) (bool, error) { return false, shares.Note(tx, t, event) })
	return err
}

// command applies an operator's command to t. A change ends any backoff.
func (svc *Service) command(tx *state.Tx, t *state.Task, event lifecycle.Event) (unchanged bool, err error) {
	if t.Unconfirmed && event == lifecycle.Enable {
		return false, fail.TargetNotTrusted(t.Name, svc.Peers.NameOf(t.Target))
	}
	t.ResumeOnTrust = t.ResumeOnTrust && event != lifecycle.Disable && event != lifecycle.Archive
	changed, err := shares.Apply(tx, t, event, svc.Now())
	switch {
	case errors.Is(err, lifecycle.ErrHandedOver), errors.Is(err, lifecycle.ErrDisabled):
		return false, svc.notRunnable(tx, *t)
	case errors.Is(err, lifecycle.ErrNotHandedOver):
		return false, fail.NotHandedOver(t.Name)
	case errors.Is(err, lifecycle.ErrNotAShare) && t.LocalOnly:
		return false, problem.Usage("%s has no target.", t.Name)
	case errors.Is(err, lifecycle.ErrNotAShare):
		return false, problem.Usage("%s is a replica; only a share can be handed over.", t.Share)
	case changed:
		t.Failures = 0
		t.FailedRun = 0
		t.NextTry = time.Time{}
		t.FullRequested = t.FullRequested && t.Enabled
	}
	return !changed, err
}

// notRunnable returns the error for a task that is disabled or handed over.
func (svc *Service) notRunnable(tx *state.Tx, t state.Task) error {
	if t.Unconfirmed {
		return fail.TargetNotTrusted(t.Name, svc.Peers.NameOf(t.Target))
	}
	if !lifecycle.PhaseOf(t).InHandover() {
		return fail.TaskDisabled(t.Name)
	}
	table, err := shares.Read(tx)
	if err != nil {
		return err
	}
	target := svc.Peers.NameOf(t.Target)
	if _, pending := table.PendingHandover(t); pending {
		return problem.Errorf(problem.CodeShareHandedOver, "%s is being handed over to %s.", t.Share, target).
			Hint(step.HandOver(target, t.PoolName+":"+t.Share).Intro("to wait for it")).
			Hint(step.UndoHandover(t.PoolName + ":" + t.Share).Intro("to undo it"))
	}
	return fail.ShareHandedOver(t.Share, target, table.Of(t).Handover.Began)
}

// Edited is the result of Edit.
type Edited struct {
	Change
	Old  task.Settings
	Loss loss.Account
}

// Edit changes the settings of a task. A new limit or window also applies to a running
// transfer.
func (svc *Service) Edit(ctx context.Context, t state.Task, patch task.Patch, dry bool) (Edited, error) {
	edits, err := svc.PlanEdit(t, patch)
	if err != nil {
		return Edited{}, err
	}
	account, err := svc.Snapshots.Editing(ctx, edits)
	if err != nil {
		return Edited{}, err
	}
	edited, err := svc.StoreEdit(t, patch, dry)
	edited.Loss = account
	return edited, err
}

// PlanEdit validates a patch, and returns the settings that it gives t and its followers.
func (svc *Service) PlanEdit(t state.Task, patch task.Patch) ([]snapshots.Edit, error) {
	settings, err := patched(t, patch)
	if err != nil {
		return nil, err
	}
	return svc.editsWithFollowers(t, settings)
}

// StoreEdit is like Edit for a caller that has its own account of the loss.
func (svc *Service) StoreEdit(t state.Task, patch task.Patch, dry bool) (Edited, error) {
	var old task.Settings
	change, err := svc.instruct(t.Name, dry, func(tx *state.Tx, t *state.Task) (unchanged bool, err error) {
		old = t.Settings
		wanted, err := patched(*t, patch)
		if err != nil {
			return false, err
		}
		settings, err := effective.Read(tx, *t)
		if err != nil {
			return false, err
		}
		svc.setSettings(t, wanted)
		settings.Choose(patch.Keys()|wanted.Differences(old), wanted).AssignTo(t)
		return len(setting.Changed(old, t.Settings)) == 0, nil
	})
	if err != nil {
		return Edited{}, err
	}
	if !dry {
		if live, ok := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name}); ok {
			change.Run = live.Stored().Number
		}
		event.TaskEdited(t.Name, len(setting.Changed(old, change.Task.Settings))).Publish(svc.Log)
	}
	return Edited{Change: change, Old: old}, nil
}

// Enable enables a task.
func (svc *Service) Enable(ctx context.Context, name string, dry bool) (Change, error) {
	t, err := state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(name) })
	if err != nil {
		return Change{}, err
	}
	if t.Phase == task.Archived && !dry {
		if err := svc.claimPool(ctx, t); err != nil {
			return Change{}, err
		}
	}
	return svc.setEnabled(ctx, name, dry, lifecycle.Enable, false)
}

// claimPool claims the pool of an archived task, which a purge may have given up. Once the task is active
// again, an unclaimed pool would be taken for the wrong mount. A pool that is not usable is left alone.
func (svc *Service) claimPool(ctx context.Context, t state.Task) error {
	view := svc.Pools.Of(t.Pool, t.PoolName)
	if !view.IsOpen() {
		return nil
	}
	if _, err := svc.Pools.Claim(ctx, view, false); err != nil {
		return fmt.Errorf("claim pool %s: %w", view.Name, err)
	}
	return nil
}

// Disable disables a task. The scheduler then pauses its transfer.
func (svc *Service) Disable(ctx context.Context, name string, dry bool) (Change, error) {
	live, isLive := svc.Runs.Get(runs.Key{Side: state.Send, Task: name})
	change, err := svc.setEnabled(ctx, name, dry, lifecycle.Disable, false)
	if err != nil {
		return Change{}, err
	}
	if isLive && !dry {
		change.Run = live.Record().Number
		change.Cancelled = true
	}
	return change, nil
}

// setEnabled applies a command to a task and its followers. If that archives it or brings it back, isExcluded says whether the
// tasks around it leave out its share from now on.
func (svc *Service) setEnabled(ctx context.Context, name string, dry bool, cmd lifecycle.Event, isExcluded bool) (Change, error) {
	change, err := svc.instruct(name, dry, func(tx *state.Tx, t *state.Task) (bool, error) {
		if cmd == lifecycle.Enable && t.Phase == task.Archived {
			if err := svc.checkNotReplaced(tx, *t); err != nil {
				return false, err
			}
		}
		wasArchived := t.Phase == task.Archived
		unchanged, err := svc.command(tx, t, cmd)
		if err != nil || wasArchived == (t.Phase == task.Archived) {
			return unchanged, err
		}
		all, err := tx.Tasks()
		if err != nil {
			return false, fmt.Errorf("read tasks: %w", err)
		}
		return false, setExcluded(tx, all, *t, isExcluded)
	})
	if err != nil || dry {
		return change, err
	}
	return change, svc.noteSwitch(ctx, change)
}

// noteSwitch records that a task and its followers were started or stopped.
func (svc *Service) noteSwitch(ctx context.Context, change Change) error {
	for _, t := range append([]state.Task{change.Task}, change.Parts...) {
		if !change.Unchanged {
			event.TaskSwitched(t.Name, t.Enabled).Publish(svc.Log)
		}
		if t.Enabled {
			continue
		}
		if err := svc.noteDeletion(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// noteDeletion records that the share of a stopped task was deleted on purpose, if it is gone and no other task runs.
func (svc *Service) noteDeletion(ctx context.Context, t state.Task) error {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	isWanted := slices.ContainsFunc(shares.TasksOf(all, t.ShareUUID), func(other state.Task) bool { return other.Enabled })
	if isWanted || !svc.isGone(ctx, t) {
		return nil
	}
	return svc.note(t.Name, shares.Delete)
}

// isGone reports whether t is the task of a share that its pool no longer has. A pool that cannot be read proves no deletion.
func (svc *Service) isGone(ctx context.Context, t state.Task) bool {
	view := svc.Pools.Of(t.Pool, t.PoolName)
	if !lifecycle.KindOf(t).OfShare() || !view.IsOpen() {
		return false
	}
	pool, leave, err := svc.Pools.Look(ctx, view)
	if err != nil {
		return false
	}
	defer leave()
	found, err := svc.Catalog.In(pool).Find(ctx, t)
	return shares.IsGone(err) || !found.Relation.Continues()
}
