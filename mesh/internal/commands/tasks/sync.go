package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/support/operation"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// requestsPerTransaction keeps the requests of a large appliance within the limits of the store.
const requestsPerTransaction = 64

// SyncState says how far the requested run of a task has got.
type SyncState uint8

// The states. All but SyncPending are final.
const (
	SyncPending     SyncState = iota // queued or running
	SyncCopied                       // the target has the share as it was at the request, or later
	SyncFailed                       // Run ended without success
	SyncUnreachable                  // Run is the failed attempt of another task to reach the same appliance
	SyncBlocked                      // the scheduler does not start it; see Reason
	SyncRefused                      // it cannot be requested, or was stopped; see Err
	SyncAway                         // its disk may be unplugged, and is
)

// Syncing is one task during Sync.
type Syncing struct {
	Task         state.Task
	State        SyncState
	Run          state.Run // zero until a run has been recorded
	EarlierBytes int64     // sent by runs that had begun before the request
	Reason       string    // why it waits or is blocked
	Err          error

	request RunRequest
}

// Sync requests a run of each task and returns when all have ended or cannot start. It calls report with
// their progress. The runs continue if ctx ends.
func (svc *Service) Sync(ctx context.Context, tasks []state.Task, report func([]Syncing) error) ([]Syncing, error) {
	all, err := svc.PlanSync(tasks)
	if err != nil {
		return nil, err
	}
	if err := svc.requestPending(all); err != nil {
		return nil, err
	}
	isPlanCurrent := svc.Steps.Await()
	svc.WakeUp()
	err = operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		for _, one := range pending(all) {
			if err := svc.advance(one, isPlanCurrent()); err != nil {
				return false, err
			}
		}
		svc.giveUpOnUnreachable(all)
		if len(pending(all)) == 0 {
			return true, nil
		}
		return false, report(all)
	})
	return all, err
}

// PlanSync returns the state in which Sync would begin, without requesting anything.
func (svc *Service) PlanSync(tasks []state.Task) ([]Syncing, error) {
	all := make([]Syncing, len(tasks))
	err := svc.Store.View(func(tx *state.Tx) error {
		for i, t := range tasks {
			all[i] = Syncing{Task: t}
			if svc.Inventory.IsAway(t) {
				all[i].State = SyncAway
				continue
			}
			err := svc.checkRunnable(tx, t)
			if _, isRefusal := errors.AsType[*control.Error](err); isRefusal {
				all[i] = Syncing{Task: t, State: SyncRefused, Err: err}
			} else if err != nil {
				return fmt.Errorf("check task %s: %w", t.Name, err)
			}
		}
		return nil
	})
	return all, err
}

func pending(all []Syncing) []*Syncing {
	var list []*Syncing
	for i := range all {
		if all[i].State == SyncPending {
			list = append(list, &all[i])
		}
	}
	return list
}

func (svc *Service) requestPending(all []Syncing) error {
	for batch := range slices.Chunk(pending(all), requestsPerTransaction) {
		var tasks []state.Task
		for _, one := range batch {
			tasks = append(tasks, one.Task)
		}
		requests, err := svc.requestRuns(tasks, false)
		if err != nil {
			return err
		}
		for i, one := range batch {
			one.request = requests[i]
		}
	}
	return nil
}

// advance updates a pending task. A plan from before the request may name an obstacle that is gone.
func (svc *Service) advance(one *Syncing, isPlanCurrent bool) error {
	name := one.Task.Name
	// These are read before the run, so that a run that ends meanwhile is seen.
	stopped := cmp.Or(svc.CheckQueued(name), svc.checkNotHalfRestored(one.Task))
	isLive := svc.isSending(name)
	step := svc.Steps.Get(name)
	run, err := svc.runOrLaterFailure(name, one.request.Run)
	if err != nil {
		return err
	}
	one.Run = run
	one.Reason = step.Reason
	switch {
	case run.State == state.Done && run.AsOf.Before(one.request.AskedAt), run.State == state.Failed && run.Skipped:
		one.EarlierBytes += run.AppliedBytes
		one.Run = state.Run{}
		one.request.Run++
		return svc.advance(one, isPlanCurrent)
	case run.State == state.Done:
		one.State = SyncCopied
	case run.State.Final():
		one.State = SyncFailed
	case isLive:
	case stopped != nil:
		one.State = SyncRefused
		one.Err = stopped
	case svc.Inventory.IsAway(one.Task):
		one.State = SyncAway
	case step.Away: // the disk has just come or gone, and the scheduler and the inventory do not agree yet
	case one.request.OutsideWindow:
		one.State = SyncBlocked
		one.Reason = one.request.Waiting
	case isPlanCurrent && (step.Blocked || step.Kind == plan.Pause):
		one.State = SyncBlocked
	}
	return nil
}

// checkNotHalfRestored fails if the runs of a task wait for a rollback or failback that only the owner can resume.
func (svc *Service) checkNotHalfRestored(t state.Task) error {
	err := svc.ReversionStopped(t.ShareUUID)
	isWaiting := func(own inventory.Task) bool { return own.Name == t.Name && own.Drift == inventory.Reverting }
	if err != nil && slices.ContainsFunc(svc.Inventory.ReportOf(svc.Me).Tasks, isWaiting) {
		return err
	}
	return nil
}

func (svc *Service) isSending(task string) bool {
	_, isLive := svc.Runs.Get(runs.Key{Side: state.Send, Task: task})
	return isLive
}

// runOrLaterFailure returns a run of a task. If the answer to that run was lost and the next one failed to
// ask for it, it returns the latter.
func (svc *Service) runOrLaterFailure(task string, number uint64) (state.Run, error) {
	return state.Read(svc.Store, func(tx *state.Tx) (state.Run, error) {
		run, _, err := tx.Run(state.Send, svc.Me, task, number)
		if err != nil || run.State.Final() {
			return run, err
		}
		next, _, err := tx.Run(state.Send, svc.Me, task, number+1)
		if next.State == state.Failed {
			return next, err
		}
		return run, err
	})
}

// giveUpOnUnreachable stops waiting for the queued tasks of an appliance that a run has failed to reach. Each
// would otherwise wait for its own timeout.
func (svc *Service) giveUpOnUnreachable(all []Syncing) {
	attempts := map[certs.ID]state.Run{}
	for _, one := range all {
		if one.State == SyncFailed && one.Run.Code == control.CodePeerUnreachable {
			attempts[one.Task.Target] = one.Run
		}
	}
	for _, one := range pending(all) {
		if attempt, failed := attempts[one.Task.Target]; failed {
			one.State = SyncUnreachable
			one.Run = attempt
		}
	}
}
