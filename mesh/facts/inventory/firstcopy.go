package inventory

import (
	"sync"
	"time"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// FirstCopy says how a task is getting on with its first copy and with the runs that catch up after it. It is
// empty for an established task.
type FirstCopy string

// The states of a first copy.
const (
	Advancing FirstCopy = "advancing" // it moves data, or waits for its turn or its window
	Stalled   FirstCopy = "stalled"   // it fails or is stuck
)

const (
	// stallAfter is how long a first copy may stand still. Estimating and committing a large share move no data.
	stallAfter = 10 * time.Minute

	// settleAfter gives every member time to see that a new replica is current.
	settleAfter = 2 * time.Minute

	// maxCatchUps limits the runs in which a task may be late because of first copies.
	maxCatchUps = 2

	// batchWindow is the time within which new tasks count as created together.
	batchWindow = time.Minute
)

// firstCopies follows the runs of an appliance from one scan to the next. It is safe for concurrent use.
type firstCopies struct {
	mu     sync.Mutex
	runs   map[runs.Key]runProgress
	sentAt time.Time          // when any outgoing run last moved data
	tasks  map[string]newTask // those that are not established yet
}

type runProgress struct {
	number  uint64
	bytes   int64
	movedAt time.Time // zero if the run has moved no data
}

// newTask is the history of a task that is not established yet.
type newTask struct {
	advancedAt  time.Time
	behindAt    time.Time // when it last lacked a current copy or competed with first copies
	committedAt time.Time
	catchUps    int // commits since the first copies ended
}

// taskState is a task as one scan finds it.
type taskState struct {
	Task
	created time.Time
	lag     time.Duration // since AsOf
	step    plan.Step
}

// observe records the progress of the active runs and returns the state of each task that is not established.
func (f *firstCopies) observe(tasks []taskState, active []state.Run, now time.Time) map[string]FirstCopy {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.observeRuns(active, now)

	tasks = seq.Filter(tasks, func(t taskState) bool { return t.Phase.Runs() && !t.Target.IsZero() })

	// The tasks that were created with an advancing first copy wait behind it, even if their own is complete.
	var batchStart time.Time
	for _, t := range tasks {
		isFirst := t.CommittedAt.IsZero()
		if isFirst && f.isAdvancing(t, now) && (batchStart.IsZero() || t.created.Before(batchStart)) {
			batchStart = t.created
		}
	}
	next := map[string]newTask{}
	states := map[string]FirstCopy{}
	for _, t := range tasks {
		inBatch := !batchStart.IsZero() && batchStart.Sub(t.created) <= batchWindow
		isNew := inBatch || t.CommittedAt.IsZero()
		history, known := f.tasks[t.Name]
		if !isNew && !known {
			continue
		}
		if !known || f.isAdvancing(t, now) {
			history.advancedAt = now
		}
		history = history.after(t, isNew, now)
		if history.isEstablished(now) {
			continue
		}
		next[t.Name] = history
		states[t.Name] = Advancing
		if now.Sub(history.advancedAt) > stallAfter || t.Failing && !f.isAdvancing(t, now) {
			states[t.Name] = Stalled
		}
	}
	f.tasks = next
	return states
}

func (h newTask) after(t taskState, isNew bool, now time.Time) newTask {
	if !isNew && !t.CommittedAt.Equal(h.committedAt) {
		h.catchUps++
	}
	h.committedAt = t.CommittedAt
	every := time.Duration(t.Settings.EverySeconds) * time.Second
	if isNew || plan.Late(t.lag, every) {
		h.behindAt = now
	}
	return h
}

func (h newTask) isEstablished(now time.Time) bool {
	return h.catchUps > maxCatchUps || now.Sub(h.behindAt) > settleAfter
}

// observeRuns notes which runs have moved data. The caller holds mu.
func (f *firstCopies) observeRuns(active []state.Run, now time.Time) {
	next := map[runs.Key]runProgress{}
	for _, run := range active {
		key := runs.KeyOf(run)
		progress := f.runs[key]
		if progress.number != run.Number {
			progress = runProgress{number: run.Number}
		}
		bytes := run.DataBytes + max(0, run.AppliedBytes-run.ResumedBytes)
		if bytes > progress.bytes {
			progress.bytes = bytes
			progress.movedAt = now
			if run.Side == state.Send {
				f.sentAt = now
			}
		}
		next[key] = progress
	}
	f.runs = next
}

// recently is the time within which a run that moved data counts as moving now. It spans a few scans.
const recently = 90 * time.Second

// isAdvancing reports whether t moves data now, or waits for a good reason. The caller holds mu.
func (f *firstCopies) isAdvancing(t taskState, now time.Time) bool {
	progress, running := f.runs[runs.Key{Side: state.Send, Task: t.Name}]
	switch {
	case running:
		return now.Sub(progress.movedAt) < recently
	case t.Failing:
		return false
	case t.step.Queued:
		return now.Sub(f.sentAt) < recently
	default: // it waits for its window, its schedule or a busy target, unless it is blocked indefinitely
		return !t.step.Until.IsZero()
	}
}

// markFirstCopies sets FirstCopy in the entries, which correspond to tasks.
func (svc *Service) markFirstCopies(entries []Task, tasks []state.Task) {
	states := make([]taskState, len(tasks))
	for i, t := range tasks {
		states[i] = taskState{Task: entries[i], created: t.Created, lag: svc.Now().Sub(entries[i].AsOf), step: svc.Steps.Get(t.Name)}
	}
	var active []state.Run
	for _, run := range svc.Runs.All() {
		active = append(active, run.Record())
	}
	found := svc.firstCopies.observe(states, active, time.Now())
	for i := range entries {
		entries[i].FirstCopy = found[entries[i].Name]
	}
}
