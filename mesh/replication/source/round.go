package source

import (
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

// A round is one execution of the before-check hooks for a share. It serves the runs of all its parts to all places, although
// those start at different times. The schedule and the owner begin rounds. A run that only follows from another does not:
// each dump changes the share, so they would never end.
type round struct {
	started, ended time.Time
	requests       uint64          // the number of the owner's requests before it started
	err            error           // of the hooks
	served         map[string]bool // by task
}

// roundDemand says which round a run or a snapshot accepts.
type roundDemand struct {
	plan.Round
	retries bool // it does not accept a failure that its task has already had
}

// rounds remembers the last round of each share. The zero value is ready, and it is safe for concurrent use.
type rounds struct {
	mu        sync.Mutex
	last      map[btrfs.UUID]*round
	requests  uint64
	requested map[string]uint64 // by task, the number of its last request
	retries   map[shareName]bool
}

type shareName struct{ pool, share string }

// request makes the rounds so far too old for the tasks. Their shares owe a retry if they are among the failed ones.
func (rs *rounds) request(tasks []state.Task, failed []state.FailedHook) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.requested == nil {
		rs.requested = map[string]uint64{}
		rs.retries = map[shareName]bool{}
	}
	rs.requests++
	for _, t := range tasks {
		rs.requested[t.Name] = rs.requests
		hasFailed := slices.ContainsFunc(failed, func(f state.FailedHook) bool { return f.IsOf(t) })
		if hasFailed && lifecycle.KindOf(t).OfShare() {
			rs.retries[shareName{t.PoolName, t.Share}] = true
		}
	}
}

// isRequestedAfter reports whether the owner has asked for a run of a task since r started.
func (rs *rounds) isRequestedAfter(task string, r *round) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.requested[task] > r.requests
}

// join returns the last round of a share, or nil if that cannot serve the task.
func (rs *rounds) join(share btrfs.UUID, task string, wants roundDemand, now time.Time) *round {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.last[share]
	if r == nil {
		return nil
	}
	isRecent := r.ended.After(wants.Since) && !r.ended.After(now) // the clock may have been set back
	isRetry := wants.retries && r.err != nil && r.served[task]
	if !isRecent || isRetry || rs.requested[task] > r.requests {
		return nil
	}
	r.served[task] = true
	return r
}

// begin returns a new round, which others can join after end.
func (rs *rounds) begin(task string, now time.Time) *round {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return &round{started: now, requests: rs.requests, served: map[string]bool{task: true}}
}

func (rs *rounds) end(share btrfs.UUID, r *round, now time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.last == nil {
		rs.last = map[btrfs.UUID]*round{}
	}
	r.ended = now
	rs.last[share] = r
}

// owesRetry reports whether the share of t needs a snapshot even if it is unchanged; see Service.RequestRound.
func (rs *rounds) owesRetry(t state.Task) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.retries[shareName{t.PoolName, t.Share}]
}

// takeRetry is like owesRetry, and leaves the snapshot to the caller.
func (rs *rounds) takeRetry(t state.Task) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	name := shareName{t.PoolName, t.Share}
	defer delete(rs.retries, name)
	return rs.retries[name]
}
