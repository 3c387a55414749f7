package source

import (
	"fmt"
	"slices"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Related shares whose first copies ran at the same time would each send the data that they have in common. A
// first copy therefore waits for that of a relative, unless the target has one that is as close. A common
// ancestor goes first, because it is the best parent for all of its descendants.

// awaitsRelativeError postpones a run.
type awaitsRelativeError struct{ share string }

func (e *awaitsRelativeError) Error() string {
	return "waiting for the first copy of " + e.share + ", which has data in common"
}

// firstCopies tracks the first copies in progress. The zero value is empty. It is safe for concurrent use.
type firstCopies struct {
	mu      sync.Mutex
	running map[string]bool   // by task
	waiting map[string]string // by task: the one that it waits for
}

// begin registers the run of a task, unless it must wait for one of closer: one that is running, or is named in
// imminent. A run that restarts never waits.
func (f *firstCopies) begin(name string, closer []relatedTask, imminent []string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running == nil {
		f.running = map[string]bool{}
		f.waiting = map[string]string{}
	}
	for _, other := range closer {
		if !f.running[name] && (f.running[other.Name] || slices.Contains(imminent, other.Name)) {
			f.waiting[name] = other.Name
			return &awaitsRelativeError{other.Share}
		}
	}
	delete(f.waiting, name)
	f.running[name] = true
	return nil
}

// end returns the tasks that have waited for the run of the named one.
func (f *firstCopies) end(name string) (woken []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.running[name] {
		return nil
	}
	delete(f.running, name)
	for waiting, awaited := range f.waiting {
		if awaited == name {
			woken = append(woken, waiting)
			delete(f.waiting, waiting)
		}
	}
	return woken
}

// endFirstCopy makes the tasks that have waited for the named one due.
func (svc *Service) endFirstCopy(name string) {
	for _, waiting := range svc.firstCopies.end(name) {
		err := svc.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(waiting, func(t *state.Task) {
				if t.Busy != "" {
					t.NextTry = svc.Now()
				}
			})
		})
		if err != nil { // it tries again by itself
			svc.Log.Warn("waiting task not woken", "task", waiting, "err", err)
		}
	}
}

// awaitRelatives registers the first copy of s, or returns an [*awaitsRelativeError].
func (s *sending) awaitRelatives(ancestry btrfs.Ancestry, family []relatedTask) error {
	if !s.task.Begun.IsZero() { // its stream is fixed
		return s.svc.firstCopies.begin(s.task.Name, nil, nil)
	}
	closer := closerThanCommitted(family)
	var imminent []string
	for _, other := range closer {
		resumes, err := s.resumesSoon(other.Task)
		if err != nil {
			return err
		}
		if resumes || ancestry.IsAncestor(other.ShareUUID, s.share.UUID) && s.svc.startsSoon(other.Task) {
			imminent = append(imminent, other.Name)
		}
	}
	return s.svc.firstCopies.begin(s.task.Name, closer, imminent)
}

// startsSoon reports whether t is due, and waits at most for other runs to end.
func (svc *Service) startsSoon(t state.Task) bool {
	step := svc.Steps.Get(t.Name)
	_, hasStarted := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
	return t.Failures == 0 && (hasStarted || step.Kind == plan.Start || step.Queued)
}

// closerThanCommitted returns the tasks of a family, which is sorted, that are closer than all those with a copy.
func closerThanCommitted(family []relatedTask) []relatedTask {
	i := slices.IndexFunc(family, func(t relatedTask) bool { return t.LastCommitted != "" })
	if i < 0 {
		return family
	}
	return slices.DeleteFunc(slices.Clone(family[:i]), func(t relatedTask) bool { return t.Forked == family[i].Forked })
}

// resumesSoon reports whether the first copy of t was interrupted and is about to continue by itself. A task that
// keeps failing must not hold up others.
func (s *sending) resumesSoon(t state.Task) (bool, error) {
	const maxFailures = 2
	if t.Begun.IsZero() || lifecycle.PhaseOf(t) != task.Active || t.Window != s.task.Window {
		return false, nil
	}
	last, err := state.Read(s.svc.Store, func(tx *state.Tx) (state.Run, error) {
		last, _, err := tx.LastRun(t.Name)
		return last, err
	})
	if err != nil {
		return false, fmt.Errorf("read the last run of %s: %w", t.Name, err)
	}
	return last.State == state.Paused || t.Failures > 0 && t.Failures <= maxFailures, nil
}
