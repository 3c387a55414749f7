package tasks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Archive stops a task with its followers, and hides them. The tasks around it then exclude its share, unless that is gone.
func (svc *Service) Archive(ctx context.Context, name string, dry bool) (Change, error) {
	t, err := svc.read(name)
	if err != nil {
		return Change{}, err
	}
	return svc.setEnabled(ctx, name, dry, lifecycle.Archive, !svc.isGone(ctx, t))
}

// ArchiveAlone archives a task whose copy has become needless. Those of its followers may still be needed.
func (svc *Service) ArchiveAlone(ctx context.Context, name string) error {
	change, err := svc.modify(name, false, func(tx *state.Tx, t *state.Task) (bool, error) { return svc.command(tx, t, lifecycle.Archive) })
	if err != nil {
		return err
	}
	return svc.noteSwitch(ctx, change)
}

// checkNotReplaced returns an error if another task has taken the place of the archived task t.
func (svc *Service) checkNotReplaced(tx *state.Tx, t state.Task) error {
	all, err := tx.Tasks()
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	for _, other := range all {
		sameTarget := other.Target == t.Target && other.TargetPool == t.TargetPool
		if other.Phase != task.Archived && sameTarget && (other.Replica() == t.Replica() || other.ShareUUID == t.ShareUUID) {
			return svc.exists(other)
		}
	}
	return nil
}

// exists returns the error for a request that conflicts with t.
func (svc *Service) exists(t state.Task) error {
	switch {
	case t.LocalOnly:
		return problem.Errorf(problem.CodeTaskExists, "task %s already takes local snapshots of %s.", t.Name, t.Share)
	case t.Enabled:
		t.Changed = time.Time{}
	}
	return fail.TaskExists(t.Share, svc.Peers.NameOf(t.Target), t.TargetPool, t.Name, t.Changed)
}

// Rename gives a task a new name. An archived task of that name is renamed to make room.
func (svc *Service) Rename(ctx context.Context, t state.Task, name string, dry bool) (Change, error) {
	if err := CheckName(name); err != nil {
		return Change{}, err
	}
	if lifecycle.KindOf(t) == lifecycle.Restore {
		return Change{}, problem.Usage("%s belongs to a running restore.", t.Name)
	}
	if name == t.Name {
		return Change{Task: t, Unchanged: true}, nil
	}
	if err := svc.freeName(ctx, name, dry); err != nil {
		return Change{}, err
	}
	if !dry {
		if err := svc.rename(ctx, t, name); err != nil {
			return Change{}, err
		}
	}
	t.Name = name
	return Change{Task: t}, nil
}

// CheckName validates the name of a task. A leading dot marks temporary holders of snapshots.
func CheckName(name string) error {
	if state.CheckTask(name) != nil || strings.HasPrefix(name, ".") {
		return fail.BadName("a task", name, nil, hint.Again("--name", "NAME"))
	}
	return nil
}

func errNameTaken(name string) error {
	return problem.Errorf(problem.CodeTaskExists, "a task called %s already exists.", name).Blame(problem.InputName).Hint(hint.TaskList)
}

// freeName renames the archived task with the given name, if there is one. It fails if another task has the name.
func (svc *Service) freeName(ctx context.Context, name string, dry bool) error {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	indexOf := func(name string) int { return slices.IndexFunc(all, func(t state.Task) bool { return t.Name == name }) }
	switch i := indexOf(name); {
	case i < 0:
		return nil
	case all[i].Phase != task.Archived:
		return errNameTaken(name)
	case dry:
		return nil
	default:
		return svc.rename(ctx, all[i], plan.TaskName(name, "archived", func(name string) bool { return indexOf(name) >= 0 }))
	}
}

// rename holds the task's snapshots under both names while the record changes, so that an interruption
// loses none.
func (svc *Service) rename(ctx context.Context, t state.Task, name string) error {
	ctx = context.WithoutCancel(ctx)
	record := state.Run{Side: state.Send, State: state.Planned, Task: t.Name}
	placeholder := runs.New(svc.Store, svc.Log, record, func(error) {})
	placeholder.Quiet.Store(true)
	if !svc.Runs.Add(placeholder) { // keeps the scheduler from starting a run
		return problem.Errorf(problem.CodeTaskExists, "%s cannot be renamed while it runs.", t.Name).
			Hint(hint.TaskRun.For(t.Name).Switch("--wait"))
	}
	defer svc.WakeUp()
	defer svc.Runs.Remove(placeholder)
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	for _, snap := range snapshots {
		if snap.HeldBy(t.Name) {
			err = errors.Join(err, pool.HoldSnapshot(ctx, snap, name))
		}
		if catalog.InBacklog(snap, t.Name) {
			err = errors.Join(err, pool.HoldSnapshot(ctx, snap, catalog.BacklogHolder(name)))
		}
	}
	if err != nil {
		return err
	}
	svc.Fresh.Note(runs.FreshKey{Task: name}, svc.Fresh.Task(t))
	if err := svc.Store.RenameTask(t.Name, name); err != nil {
		return err
	}
	svc.Fresh.Note(runs.FreshKey{Task: t.Name}, time.Time{})
	event.TaskRenamed(t.Name, name).Publish(svc.Log)
	for _, snap := range snapshots {
		if snap.HeldBy(t.Name) {
			err = errors.Join(err, catalog.EndHolds(ctx, pool, snap, t.Name))
		}
	}
	return err
}

// MovePool points the tasks of the named pool at another file system, and returns those that changed.
func MovePool(tx *state.Tx, pool string, disk btrfs.UUID) ([]state.Task, error) {
	all, err := tx.Tasks()
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	moved := seq.Filter(all, func(t state.Task) bool { return t.PoolName == pool && t.Pool != disk })
	for i := range moved {
		moved[i].Pool = disk
		if err := shares.NoteNewDisk(tx, &moved[i]); err != nil {
			return nil, err
		}
		if err := tx.PutTask(moved[i]); err != nil {
			return nil, err
		}
	}
	return moved, nil
}

// ArchiveAll archives every task, even in a handover, before the snapshots are erased.
func ArchiveAll(tx *state.Tx, now time.Time) error {
	all, err := tx.Tasks()
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	for _, t := range all {
		t.ResumeOnTrust = false
		t.Base = btrfs.UUID{}
		if err := forceArchive(tx, &t, now); err != nil {
			return err
		}
	}
	return nil
}

// forceArchive ends the unfinished handover of a task, if any, and stores it as archived.
func forceArchive(tx *state.Tx, t *state.Task, now time.Time) error {
	for _, event := range []lifecycle.Event{lifecycle.CommittedFinal, lifecycle.Archive} {
		if _, err := shares.Apply(tx, t, event, now); err != nil {
			return fmt.Errorf("archive %s: %w", t.Name, err)
		}
	}
	return tx.PutTask(*t)
}
