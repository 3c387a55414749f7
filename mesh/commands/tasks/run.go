package tasks

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// RunRequest describes a run that was requested.
type RunRequest struct {
	Task    string
	Run     uint64
	AskedAt time.Time
	Already bool // it is running; another follows if the share has changed

	Waiting       string // the scheduler's reason for not starting it now
	OutsideWindow bool
}

// Run asks for a run of a task, and of those for its nested subvolumes, as soon as possible. The request for
// t comes first. full applies only to t.
func (svc *Service) Run(ctx context.Context, t state.Task, full bool) ([]RunRequest, error) {
	nested, err := svc.nestedTasks(ctx, t)
	if err != nil {
		return nil, err
	}
	all := append([]state.Task{t}, nested...)
	if err := svc.RequestRound(all); err != nil {
		return nil, err
	}
	return svc.requestRuns(all, full)
}

// nestedTasks returns the enabled tasks of the subvolumes that are inside the share of t.
func (svc *Service) nestedTasks(ctx context.Context, t state.Task) ([]state.Task, error) {
	if lifecycle.KindOf(t) == lifecycle.Relay {
		if err := svc.FollowParts(ctx); err != nil {
			return nil, err
		}
		return svc.relayedParts(ctx, t)
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	byName := seq.Filter(recordedParts(all, t), func(other state.Task) bool { return other.Enabled })
	if len(byName) == 0 {
		return nil, nil
	}
	set, err := svc.treeOf(ctx, t) // some may have been deleted or moved out
	if err != nil {
		svc.Log.Info("nested subvolumes chosen by name", "task", t.Name, "err", err) // the runs report the cause
		return byName, nil
	}
	return seq.Filter(set.tasks[1:], func(other state.Task) bool { return other.Enabled }), nil
}

// CheckQueued returns an error if a run of the named task will never start, because the task was stopped.
func (svc *Service) CheckQueued(name string) error {
	return svc.Store.View(func(tx *state.Tx) error {
		t, err := tx.NamedTask(name)
		if err != nil {
			return err
		}
		if _, isLive := svc.Runs.Get(runs.Key{Side: state.Send, Task: name}); t.Enabled || isLive {
			return nil
		}
		return svc.notRunnable(tx, t)
	})
}

// requestRuns requests a run of all tasks or of none. full applies only to the first.
func (svc *Service) requestRuns(tasks []state.Task, full bool) ([]RunRequest, error) {
	for _, t := range tasks {
		svc.Question(t)
	}
	requests := make([]RunRequest, len(tasks))
	_, err := svc.changeAll(tasks, false, func(tx *state.Tx, all []state.Task) error {
		now := svc.Now()
		for i := range all {
			if err := svc.checkRunnable(tx, all[i]); err != nil {
				return err
			}
			all[i].RunRequested = now
			requests[i] = svc.describeRequest(all[i])
		}
		if full {
			all[0].FullRequested = true
			all[0].FullByRestore = false
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	svc.WakeUp()
	return requests, nil
}

// requestEnclosingRuns requests a run of the tasks whose snapshots lack the share of a new task. Until then,
// no snapshot of theirs is whole. A policy's set needs no request: each member snapshots all of them.
func (svc *Service) requestEnclosingRuns(tx *state.Tx, all []state.Task, added state.Task) error {
	if !added.Enabled || !added.Set.IsZero() {
		return nil
	}
	for _, outer := range sharetree.TasksAt(all, added.Pool, added.Share).Around() {
		if !outer.Enabled || !sendsAlong(outer, added) {
			continue
		}
		if err := tx.ChangeTask(outer.Name, func(t *state.Task) { t.RunRequested = svc.Now() }); err != nil {
			return fmt.Errorf("request a run of %s: %w", outer.Name, err)
		}
	}
	return nil
}

// checkRunnable returns an error if no run of t would ever start.
func (svc *Service) checkRunnable(tx *state.Tx, t state.Task) error {
	if !t.Enabled {
		return svc.notRunnable(tx, t)
	}
	if how, gone := svc.Members.Removed(t.Target); gone && t.Target != svc.Me { // a removed appliance keeps its local copies
		return fail.TargetRemoved(svc.Peers.NameOf(t.Target), how, t.Name)
	}
	me, err := tx.Appliance()
	if err != nil {
		return err
	}
	if me.ServiceOff {
		return fail.ServiceOff(svc.Name())
	}
	return nil
}

func (svc *Service) describeRequest(t state.Task) RunRequest {
	request := RunRequest{Task: t.Name, Run: max(t.NextRun, 1), AskedAt: t.RunRequested}
	live, isLive := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
	// A finished run stays live while it prunes.
	isRunning := isLive && !live.Stored().State.Final() && (live.Recorded() || !live.Quiet.Load())
	step := svc.Steps.Get(t.Name)
	switch allowed := plan.HoursOf(t.Settings).At(svc.Now(), svc.Zone()); {
	case isRunning:
		request.Run = numberOf(live, t)
		request.Already = true
	case !allowed.Run:
		request.Waiting = allowed.Reason
		request.OutsideWindow = true
	case step.Until.IsZero() && !isLive && !step.Running:
		request.Waiting = step.Reason
	}
	return request
}

// endBackoff lets a failing task try again at once.
func (svc *Service) endBackoff(t *state.Task) {
	if t.Failures > 0 {
		t.NextTry = svc.Now()
	}
}

// setSettings changes the settings of t. Its last failure may recommend thinning, so turning that on starts a retry.
func (svc *Service) setSettings(t *state.Task, settings task.Settings) {
	if settings.Thins() && !t.Thins() {
		svc.endBackoff(t)
	}
	t.Settings = settings
}

// numberOf returns the number of a live run of t. A run that has only just been registered is about to
// get the next one.
func numberOf(live *runs.Run, t state.Task) uint64 {
	return cmp.Or(live.Record().Number, t.NextRun, 1)
}

// Cancel cancels the running transfer, or withdraws a pending request for a full run.
func (svc *Service) Cancel(t state.Task) (Change, error) {
	if live, ok := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name}); ok {
		number := numberOf(live, t)
		live.Cancel(runs.ErrCancelled)
		return Change{Task: t, Run: number, Cancelled: true}, nil
	}
	if !t.FullRequested {
		return Change{}, fail.NotRunning(t.Name)
	}
	err := svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(t.Name, func(t *state.Task) {
			t.FullRequested = false
			t.RunRequested = time.Time{}
		})
	})
	if err != nil {
		return Change{}, err
	}
	return Change{Task: t, Run: max(t.NextRun, 1), Cancelled: true}, nil
}
