package tasks

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// A handover moves a share, with the subvolumes nested in it, to the target of its task. All their tasks
// enter it in one transaction and their records name the same root. Each then makes its share read-only
// and sends the last changes. The handover is complete when all have.

// Handover describes the tasks of one handover.
type Handover struct {
	Task      state.Task
	Share     btrfs.Share  // of Task, as it was before; zero if it is gone
	Nested    []state.Task // outermost first
	Omitted   []string     // nested subvolumes without a task to the same pool, relative to the share
	Unchanged bool         // it had already begun
}

// RunError reports that the run before a handover did not succeed.
type RunError struct{ Run state.Run }

func (e *RunError) Error() string {
	return fmt.Sprintf("%s run %d did not succeed", e.Run.Task, e.Run.Number)
}

// HandOver begins a handover, or adds the missing parts to one that has begun. The shares stay writable
// until a run of each has shown that the target works. It calls watch while it waits for those runs, and
// returns a *RunError if one fails.
func (svc *Service) HandOver(ctx context.Context, t state.Task, dry bool, watch func(name string, run uint64) error) (Handover, error) {
	planned, err := svc.beginHandover(ctx, t, true)
	if err != nil || dry {
		return planned, err
	}
	if err := svc.catchUp(ctx, append([]state.Task{planned.Task}, planned.Nested...), watch); err != nil {
		return Handover{}, err
	}
	return svc.BeginHandover(ctx, t) // subvolumes may have come or gone during the runs
}

// BeginHandover is like HandOver, but does not first show that the target works.
func (svc *Service) BeginHandover(ctx context.Context, t state.Task) (Handover, error) {
	done, err := svc.handovers.Take(ctx, btrfs.UUID{})
	if err != nil {
		return Handover{}, err
	}
	defer done()
	defer svc.WakeUp()
	return svc.beginHandover(ctx, t, false)
}

func (svc *Service) beginHandover(ctx context.Context, t state.Task, dry bool) (Handover, error) {
	t, err := svc.read(t.Name)
	if err != nil {
		return Handover{}, err
	}
	err = svc.Store.Change(true, func(tx *state.Tx) error {
		_, err := svc.command(tx, new(t), lifecycle.HandOver)
		return err
	})
	if err != nil {
		return Handover{}, err
	}
	set, err := svc.treeOf(ctx, t)
	if err != nil {
		return Handover{}, svc.Contact.Explainer(t.Target, t).Explain(err)
	}
	if !dry {
		if err := svc.noteArchives(ctx, set.tasks); err != nil {
			return Handover{}, err
		}
	}
	id := cmp.Or(set.root.UUID, t.ShareUUID)
	record, err := shares.Get(svc.Store, t)
	if err != nil {
		return Handover{}, err
	}
	if lifecycle.PhaseOf(t).InHandover() {
		id = record.Handover.Root
	}
	var unchanged bool
	members, err := svc.changeAll(set.tasks, dry, func(tx *state.Tx, all []state.Task) error {
		unchanged = true
		for i := range all {
			already, err := svc.enterHandover(tx, &all[i], id)
			if err != nil {
				return err
			}
			unchanged = unchanged && already
		}
		return nil
	})
	if err != nil {
		return Handover{}, err
	}
	omitted, err := svc.omittedFrom(ctx, set)
	if err != nil {
		return Handover{}, err
	}
	return Handover{Task: members[0], Share: set.root, Nested: members[1:], Omitted: omitted, Unchanged: unchanged}, nil
}

// noteArchives records which shares of one pool are read-only before their handover makes them all so.
func (svc *Service) noteArchives(ctx context.Context, members []state.Task) error {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return err
	}
	pool, leave, err := svc.Pools.Writable(ctx, members[0].Pool, members[0].PoolName)
	if err != nil {
		return err
	}
	defer leave()
	return svc.followReadOnly(ctx, pool, table, members)
}

// enterHandover makes t part of the handover id, unless its share is going to another target.
func (svc *Service) enterHandover(tx *state.Tx, t *state.Task, id btrfs.UUID) (unchanged bool, err error) {
	unchanged, err = svc.command(tx, t, lifecycle.HandOver)
	if err != nil {
		return false, err
	}
	if err := shares.JoinHandover(tx, t, id); err != nil {
		return false, err
	}
	if lifecycle.PhaseOf(*t) == task.HandingOver {
		t.RunRequested = svc.Now()
	}
	if unchanged {
		return true, nil
	}
	all, err := tx.Tasks()
	if err != nil {
		return false, err
	}
	for _, other := range all {
		if other.ShareUUID == t.ShareUUID && lifecycle.PhaseOf(other).InHandover() {
			return false, svc.notRunnable(tx, other)
		}
	}
	return false, nil
}

// CatchUp runs tasks and waits for them. It returns a *RunError if one fails.
func (svc *Service) CatchUp(ctx context.Context, tasks []state.Task) error {
	return svc.catchUp(ctx, tasks, func(string, uint64) error { return nil })
}

// catchUp runs the tasks that are not yet in a handover and waits for them to succeed.
func (svc *Service) catchUp(ctx context.Context, members []state.Task, watch func(name string, run uint64) error) error {
	var writable []state.Task
	for _, planned := range members {
		t, err := svc.read(planned.Name)
		if err != nil {
			return err
		}
		if !lifecycle.PhaseOf(t).InHandover() {
			writable = append(writable, t)
		}
	}
	if len(writable) == 0 {
		return nil
	}
	requests, err := svc.requestRuns(writable, false)
	if err != nil {
		return err
	}
	for _, r := range requests {
		if err := svc.awaitRun(ctx, r, watch); err != nil {
			return err
		}
	}
	return nil
}

// awaitRun waits until a requested run has sent the state that its share had at the request.
func (svc *Service) awaitRun(ctx context.Context, r RunRequest, watch func(name string, run uint64) error) error {
	number := r.Run
	isPlanCurrent := svc.Steps.Await()
	svc.WakeUp()
	return operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		run, err := svc.runOrLaterFailure(r.Task, number)
		if err != nil {
			return false, err
		}
		if err := watch(r.Task, number); err != nil {
			return false, err
		}
		switch {
		case run.State == state.Done && run.AsOf.Before(r.AskedAt): // it sent an earlier snapshot
			number++
			return false, nil
		case run.State == state.Done:
			return true, nil
		case run.State.Final():
			return false, &RunError{run}
		}
		return false, svc.checkMayStillRun(ctx, r.Task, isPlanCurrent())
	})
}

// checkMayStillRun returns an error if a requested run has not started and will not by itself. A plan from before
// the request may name an obstacle that is gone.
func (svc *Service) checkMayStillRun(ctx context.Context, name string, isPlanCurrent bool) error {
	if _, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: name}); running {
		return nil
	}
	t, err := svc.read(name)
	if err != nil {
		return err
	}
	if err := svc.Store.View(func(tx *state.Tx) error { return svc.checkRunnable(tx, t) }); err != nil {
		return err
	}
	if t.Target != svc.Me && !svc.Peers.Connected(t.Target) {
		_, err = svc.Contact.Ping(ctx, state.Peer{ID: t.Target, Name: svc.Peers.NameOf(t.Target)})
		return err
	}
	step := svc.Steps.Get(name)
	isReturning := step.Away && (!svc.Inventory.IsAway(t) || svc.Inventory.IsAsleep(t)) // the target is connected
	if !isPlanCurrent || !step.Blocked || isReturning {
		return nil
	}
	return problem.Errorf(problem.CodeSyncIncomplete, "%s cannot run: %s.", name, strings.TrimSuffix(step.Reason, ".")).Hint(hint.Status)
}

// AwaitHandover waits until the target has the final state of every share in h, and returns h as it is
// then. Meanwhile it calls watch with a task that has not finished.
func (svc *Service) AwaitHandover(ctx context.Context, h Handover, watch func(pending state.Task) error) (Handover, error) {
	members := append([]state.Task{h.Task}, h.Nested...)
	err := operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		for i := range members {
			t, err := svc.read(members[i].Name)
			if err != nil {
				return false, err
			}
			members[i] = t
			if phase := lifecycle.PhaseOf(t); phase == task.HandingOver {
				return false, watch(t)
			} else if phase != task.HandedOver {
				return false, fail.NotHandedOver(t.Name)
			}
		}
		return true, nil
	})
	if err != nil {
		return Handover{}, err
	}
	h.Task = members[0]
	h.Nested = members[1:]
	return h, nil
}

// AwaitFrozen waits until every share in h is read-only. Meanwhile it calls watch with a task whose share is not.
func (svc *Service) AwaitFrozen(ctx context.Context, h Handover, watch func(pending state.Task) error) error {
	return operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		for _, member := range append([]state.Task{h.Task}, h.Nested...) {
			t, err := svc.read(member.Name)
			if err != nil {
				return false, err
			}
			if !lifecycle.PhaseOf(t).InHandover() {
				return false, fail.NotHandedOver(t.Name)
			}
			frozen, err := svc.hasFrozen(ctx, t)
			if err != nil {
				return false, err
			}
			if !frozen {
				return false, watch(t)
			}
		}
		return true, nil
	})
}

// hasFrozen reports whether a run has left the share of t read-only. A run that finds open files does so only briefly.
func (svc *Service) hasFrozen(ctx context.Context, t state.Task) (bool, error) {
	isRunning := func() bool {
		_, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
		return running
	}
	if isRunning() {
		return false, nil
	}
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return false, err
	}
	defer leave()
	share, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if err != nil {
		return false, fmt.Errorf("find %s: %w", t.Share, err)
	}
	return share.IsFrozen() && !isRunning(), nil
}
