package progress

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// maxFailures is the number of failures in a row after which a task no longer counts as waiting.
const maxFailures = 2

// stage says what a task is doing.
type stage uint8

const (
	idle    stage = iota // it is up to date, or cannot run
	delayed              // it has data to send, and will run by itself
	paused               // its window has closed during a run
	queued               // it is due, or its run has not begun to send
	running
)

// work is one task at one moment.
type work struct {
	task     state.Task
	stage    stage
	position int      // in the queue
	limit    int64    // of the task, in bytes per second; 0: none
	transfer transfer // its active run, or else the interrupted one; may be zero
}

func (w work) isUnfinished() bool { return w.stage != idle }
func (w work) hasBegun() bool     { return w.stage == running || w.stage == paused }
func (w work) lacksCopy() bool    { return w.task.LastCommitted == "" }

// transfer is the state of one run.
type transfer struct {
	number            uint64
	started           time.Time
	isFull, succeeded bool
	done, estimate    int64 // bytes; the estimate is 0 if it is unknown
	moved             traffic
}

func sendsData(rec state.Run) bool { return rec.Kind == state.Full || rec.Kind == state.Incremental }

func transferOf(run *runs.Run) transfer {
	rec := run.Record()
	t := storedTransfer(rec)
	t.moved = traffic{data: max(t.done-rec.ResumedBytes-run.ReusedBytes.Load(), 0), wire: rec.DataBytes}
	// A member applies only whole chunks, so the first seconds on a slow line would seem slower still. Its wire bytes are a
	// lower bound for the data, unlike those of a vault, which include trees.
	if rec.Lanes > 0 {
		t.moved.data = max(t.moved.data, t.moved.wire)
	}
	return t
}

func storedTransfer(rec state.Run) transfer {
	t := transfer{
		number: rec.Number, started: rec.Started, isFull: rec.Kind == state.Full, succeeded: rec.State == state.Done,
		done: max(rec.AppliedBytes, rec.ResumedBytes), estimate: rec.EstimateBytes,
	}
	if t.succeeded {
		t.done = rec.ResumedBytes + rec.StreamBytes
		t.estimate = t.done
	}
	return t
}

// observe returns the tasks of each place, with the queued ones in their order.
func (svc *Service) observe() (map[state.PolicyTarget][]work, error) {
	live := map[string]*runs.Run{} // read first: a run that has ended by now has also stored its result
	for _, run := range svc.Runs.All() {
		if rec := run.Stored(); rec.Side == state.Send {
			live[rec.Task] = run
		}
	}
	places := map[state.PolicyTarget][]work{}
	err := svc.Store.View(func(tx *state.Tx) error {
		tasks, err := tx.Tasks()
		if err != nil {
			return err
		}
		for _, t := range tasks {
			if t.LocalOnly || (!t.Enabled && live[t.Name] == nil) {
				continue
			}
			w, err := svc.workOf(tx, t, live[t.Name])
			if err != nil {
				return err
			}
			target := state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool}
			places[target] = append(places[target], w)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the tasks: %w", err)
	}
	for _, all := range places {
		slices.SortStableFunc(all, func(a, b work) int { return cmp.Compare(a.position, b.position) })
	}
	return places, nil
}

// workOf describes a task. run is nil unless it is active.
func (svc *Service) workOf(tx *state.Tx, t state.Task, run *runs.Run) (work, error) {
	step := svc.Steps.Get(t.Name)
	w := work{task: t, position: step.Position, limit: runs.BytesOf(svc.Limits.Task(t.Name).Limit())}
	if run != nil && run.Recorded() {
		if sendsData(run.Stored()) {
			w.stage = running
			w.transfer = transferOf(run)
		}
		return w, nil
	}
	var interrupted state.Run
	if !t.Begun.IsZero() && t.Begun != t.Base {
		last, _, err := tx.LastRun(t.Name)
		if err != nil {
			return work{}, err
		}
		if last.State != state.Done {
			interrupted = last
		}
	}
	w.transfer = storedTransfer(interrupted)
	switch {
	case step.Blocked, t.Failures > maxFailures:
	case run != nil, step.Queued, step.Kind == plan.Start && !t.RunRequested.IsZero():
		w.stage = queued
	case interrupted.State == state.Paused:
		w.stage = paused
	case w.lacksCopy(), interrupted.Number != 0:
		w.stage = delayed
	}
	return w, nil
}
