package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// requestsPerTransaction keeps the requests of a large appliance within the limits of the store.
const requestsPerTransaction = 64

// outageGrace is how long Sync waits for a place that is offline. A run that fails by itself in that time names a more
// exact cause, and a place that has just returned is noticed.
const outageGrace = 15 * time.Second

// SyncState says how far the requested run of a task has got.
type SyncState uint8

// The states. All but SyncPending are final.
const (
	SyncPending     SyncState = iota // queued or running
	SyncCopied                       // the target has the share as it was at the request, or later
	SyncFailed                       // Run ended without success
	SyncUnreachable                  // Run is the failed attempt of another task to reach the same appliance
	SyncBlocked                      // the scheduler does not start it; see Reason
	SyncRefused                      // it cannot be requested or continued; see Err
	SyncAway                         // its disk may be unplugged or its appliance off, and is
	SyncOffline                      // its place is offline, though its run may still be retrying; see Err
	SyncRetired                      // it was disabled or archived meanwhile
)

// Syncing is one task during Sync.
type Syncing struct {
	Task         state.Task
	State        SyncState
	Run          state.Run // zero until a run has been recorded
	EarlierBytes int64     // sent by runs that had begun before the request
	Reason       string    // why it waits or is blocked
	Err          error
	Asleep       bool // with SyncAway: its appliance is off, and its copy is not due yet

	request  RunRequest
	giveUpAt time.Time // if its place stays offline
}

// Sync requests a run of each task and returns when all have ended, cannot start or wait for a place that is
// offline. It calls report with their progress. The runs continue if ctx ends.
func (svc *Service) Sync(ctx context.Context, tasks []state.Task, report func([]Syncing) error) ([]Syncing, error) {
	all, err := svc.PlanSync(tasks)
	if err != nil {
		return nil, err
	}
	if err := svc.RequestRound(tasks); err != nil {
		return nil, err
	}
	if err := svc.requestPending(all); err != nil {
		return nil, err
	}
	if err := svc.awaitPending(ctx, all, report); err != nil {
		return all, err
	}
	if err := svc.reopenOvertakenParts(all); err != nil {
		return all, err
	}
	return all, svc.awaitPending(ctx, all, report)
}

// reopenOvertakenParts makes a part pending again if the run of its share has since taken a snapshot of both. The copy of
// the share is whole only with that snapshot.
func (svc *Service) reopenOvertakenParts(all []Syncing) error {
	outline := sharetree.Arrange(all, func(one Syncing) (string, string) { return one.Task.PoolName, one.Task.Share })
	return svc.Store.View(func(tx *state.Tx) error {
		for i := range all {
			part := &all[i]
			if !slices.ContainsFunc(outline.Of(i).Around(), part.differsFrom) {
				continue
			}
			t, err := tx.NamedTask(part.Task.Name)
			if err != nil {
				return fmt.Errorf("read task %s: %w", part.Task.Name, err)
			}
			if t.RunRequested.IsZero() && t.Failures == 0 { // it has caught up
				continue
			}
			*part = Syncing{
				Task: part.Task, EarlierBytes: part.EarlierBytes + part.Run.AppliedBytes,
				request: RunRequest{Task: t.Name, Run: part.Run.Number + 1, AskedAt: t.RunRequested},
			}
		}
		return nil
	})
}

// differsFrom reports whether two tasks have copied snapshots of different times to the same place.
func (s Syncing) differsFrom(other Syncing) bool {
	bothCopied := s.State == SyncCopied && other.State == SyncCopied
	hasSamePlace := s.Task.Target == other.Task.Target && s.Task.TargetPool == other.Task.TargetPool
	return bothCopied && hasSamePlace && s.Run.Snapshot != other.Run.Snapshot
}

// awaitPending returns when no task is pending.
func (svc *Service) awaitPending(ctx context.Context, all []Syncing, report func([]Syncing) error) error {
	for _, one := range pending(all) {
		one.giveUpAt = time.Now().Add(svc.firstGrace(one.Task))
	}
	isPlanCurrent := svc.Steps.Await()
	svc.WakeUp()
	return operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		for _, one := range pending(all) {
			if err := svc.advance(one, isPlanCurrent()); err != nil {
				return false, err
			}
		}
		svc.giveUpOnUnreachable(all)
		svc.giveUpOnOffline(all)
		if len(pending(all)) == 0 {
			return true, nil
		}
		if err := report(all); err != nil {
			return false, err
		}
		return false, pauseFor(ctx, len(pending(all)))
	})
}

// pauseFor delays the next look at many pending tasks. A look reads them all, so one after each step of each run would
// cost the square of their number.
func pauseFor(ctx context.Context, tasks int) error {
	const (
		fewTasks = 10
		perTask  = 4 * time.Millisecond
		longest  = 500 * time.Millisecond
	)
	if tasks <= fewTasks {
		return nil
	}
	select {
	case <-time.After(min(time.Duration(tasks-fewTasks)*perTask, longest)):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// PlanSync returns the state in which Sync would begin, without requesting anything.
func (svc *Service) PlanSync(tasks []state.Task) ([]Syncing, error) {
	all := make([]Syncing, len(tasks))
	err := svc.Store.View(func(tx *state.Tx) error {
		for i, t := range tasks {
			all[i] = Syncing{Task: t}
			if svc.Inventory.IsAway(t) {
				svc.noteAbsence(&all[i])
				continue
			}
			err := svc.checkRunnable(tx, t)
			if _, isRefusal := errors.AsType[*problem.Error](err); isRefusal {
				all[i] = Syncing{Task: t, State: SyncRefused, Err: err}
			} else if err != nil {
				return fmt.Errorf("check task %s: %w", t.Name, err)
			}
		}
		return nil
	})
	return all, err
}

// noteAbsence ends the sync of a task that is away. An appliance that sleeps is excused until its copy is due.
func (svc *Service) noteAbsence(one *Syncing) {
	lag, hasCopy := plan.Lag(svc.Fresh.Task(one.Task), svc.Now())
	isAsleep := svc.Inventory.IsAsleep(one.Task)
	if isAsleep && (!hasCopy || health.IsOverdue(lag, one.Task.Settings)) {
		one.State = SyncOffline
		one.Err = svc.doesNotAnswer(one.Task.Target)
		return
	}
	one.State = SyncAway
	one.Asleep = isAsleep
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
		if err := svc.requestBatch(batch); err != nil {
			return err
		}
	}
	return nil
}

// requestBatch requests the runs in one transaction. It leaves out the tasks that have been retired since they were read.
func (svc *Service) requestBatch(batch []*Syncing) error {
	var tasks []state.Task
	for _, one := range batch {
		tasks = append(tasks, one.Task)
	}
	requests, refusal := svc.requestRuns(tasks, false)
	if refusal == nil {
		for i, one := range batch {
			one.request = requests[i]
		}
		return nil
	}
	var rest []*Syncing
	for _, one := range batch {
		if err := svc.noteRetirement(one); err != nil {
			return err
		}
		if one.State != SyncRetired {
			rest = append(rest, one)
		}
	}
	if len(rest) == len(batch) {
		return refusal
	}
	return svc.requestBatch(rest)
}

// noteRetirement sets SyncRetired if the task has been disabled or archived. A handover or a lack of trust is no retirement.
func (svc *Service) noteRetirement(one *Syncing) error {
	t, err := state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(one.Task.Name) })
	if err != nil {
		return fmt.Errorf("read task %s: %w", one.Task.Name, err)
	}
	if !t.Enabled && !t.Unconfirmed && !lifecycle.PhaseOf(t).InHandover() {
		one.Task = t
		one.State = SyncRetired
	}
	return nil
}

// requestAgain waits for a new run instead of the one that was under way at the first request.
func (svc *Service) requestAgain(one *Syncing) error {
	_, err := svc.modify(one.Task.Name, false, func(_ *state.Tx, t *state.Task) (unchanged bool, _ error) {
		svc.endBackoff(t)
		return false, nil
	})
	if err != nil {
		return err
	}
	one.request.Run = one.Run.Number + 1
	one.request.Already = false
	one.Run = state.Run{}
	svc.WakeUp()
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
	lackedRoom := run.State == state.Failed && (run.Code == problem.CodeNoSpace || run.Code == problem.CodeQuotaExceeded)
	switch {
	case run.State == state.Done && run.AsOf.Before(one.request.AskedAt), run.State == state.Failed && run.Skipped:
		one.EarlierBytes += run.AppliedBytes
		one.Run = state.Run{}
		one.request.Run++
		return svc.advance(one, isPlanCurrent)
	case lackedRoom && one.request.Already: // it began with the settings from before the request, which may now allow thinning
		return svc.requestAgain(one)
	case run.State == state.Done:
		one.State = SyncCopied
	case run.State != state.Failed && svc.Inventory.IsAsleep(one.Task): // a run may still be trying to reach it
		svc.noteAbsence(one)
	case run.State.Final():
		one.State = SyncFailed
	case isLive:
	case stopped != nil:
		one.State = SyncRefused
		one.Err = stopped
	case svc.Inventory.IsAway(one.Task):
		svc.noteAbsence(one)
	case step.Away: // the disk has just come or gone, and the scheduler and the inventory do not agree yet
	case one.request.OutsideWindow:
		one.State = SyncBlocked
		one.Reason = one.request.Waiting
	case isPlanCurrent && (step.Blocked || step.Kind == plan.Pause):
		one.State = SyncBlocked
	}
	if one.State == SyncPending || one.State == SyncCopied {
		return nil
	}
	return svc.noteRetirement(one) // which also cancels or blocks a run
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
		if one.State == SyncFailed && one.Run.Code == problem.CodePeerUnreachable {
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

// giveUpOnOffline stops waiting once only offline places are left. Their runs may retry for many minutes.
func (svc *Service) giveUpOnOffline(all []Syncing) {
	waiting := pending(all)
	outages := make([]error, len(waiting))
	for i, one := range waiting {
		outages[i] = svc.outageOf(one.Task)
		if outages[i] == nil {
			one.giveUpAt = time.Now().Add(outageGrace)
		}
	}
	if slices.ContainsFunc(waiting, func(one *Syncing) bool { return time.Now().Before(one.giveUpAt) }) {
		return
	}
	for i, one := range waiting {
		one.State = SyncOffline
		one.Err = outages[i]
	}
}

// firstGrace is outageGrace at the start of a sync. A member that has long been silent gets only the time for one attempt.
func (svc *Service) firstGrace(t state.Task) time.Duration {
	if t.Target != svc.Me && svc.Peers.Get(t.Target).IsKnownOffline() && !svc.Peers.Connected(t.Target) {
		return peers.AskTimeout
	}
	return outageGrace
}

// outageOf returns why the place of t is offline, or nil.
func (svc *Service) outageOf(t state.Task) error {
	switch {
	case t.LocalOnly:
		return nil
	case t.Target == svc.Me:
		return svc.VaultOutage(t)
	case svc.Peers.Get(t.Target).Online:
		return nil
	}
	return svc.doesNotAnswer(t.Target)
}

func (svc *Service) doesNotAnswer(target certs.ID) error {
	name := svc.Peers.NameOf(target)
	return problem.Errorf(problem.CodePeerUnreachable, "%s does not answer.", name).
		Hint(hint.Status.For(name)).Hint(hint.MovedAddress(name))
}
