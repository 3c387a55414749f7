package runs

import (
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
)

// Fresh records when each replica was last confirmed to be up to date, by task on the source and by
// replica on the target. To let disks sleep, the times are stored only periodically and at
// shutdown, so after a crash lag is overstated until the next check. It is safe for concurrent use.
// The zero value is empty.
type Fresh struct {
	// Now is the wall clock. If it is nil, the clock of the system applies.
	Now func() time.Time

	at sync.Map // time.Time by FreshKey
}

// FreshKey identifies a local task or a local replica.
type FreshKey struct {
	Task   string
	Source certs.ID
	Pool   btrfs.UUID
	Share  string
}

// Note records that a replica was up to date at the given time.
func (f *Fresh) Note(of FreshKey, at time.Time) { f.at.Store(of, at.UTC()) }

// Latest returns the later of stored and the time held in memory. A stored time in the future comes from a
// clock that was wrong, so the time in memory replaces it.
func (f *Fresh) Latest(of FreshKey, stored time.Time) time.Time {
	known, _ := f.at.Load(of)
	at, _ := known.(time.Time)
	if at.After(stored) || (!at.IsZero() && stored.After(wallclock.Read(f.Now))) {
		return at
	}
	return stored
}

// Task returns when the replica of t was last confirmed to be up to date.
func (f *Fresh) Task(t state.Task) time.Time {
	return f.Latest(FreshKey{Task: t.Name}, t.FreshAt)
}

// Replica returns when the local replica r was last confirmed to be up to date.
func (f *Fresh) Replica(r state.Replica) time.Time {
	return f.Latest(FreshKey{Source: r.Source, Pool: r.Pool, Share: r.Share}, r.FreshAt)
}

// Steps holds the latest plan for status reports. It is safe for concurrent use.
type Steps struct {
	newest          atomic.Pointer[[]plan.Step]
	begun, finished atomic.Uint64 // passes of the scheduler
}

// Begin announces that the scheduler is about to read the facts for its next plan.
func (b *Steps) Begin() { b.begun.Add(1) }

// Set replaces the plan, and ends the pass that Begin announced.
func (b *Steps) Set(steps []plan.Step) {
	b.newest.Store(&steps)
	b.finished.Store(b.begun.Load())
}

// Await returns a function that reports whether the plan accounts for everything that happened before the call.
func (b *Steps) Await() (isCurrent func() bool) {
	earlier := b.begun.Load()
	return func() bool { return b.finished.Load() > earlier }
}

// Get returns the step of a task, the zero Step before it was planned.
func (b *Steps) Get(task string) plan.Step {
	if newest := b.newest.Load(); newest != nil {
		for _, s := range *newest {
			if s.Task == task {
				return s
			}
		}
	}
	return plan.Step{}
}
