package btrfstest

import (
	"errors"
	"slices"
	"sync"
	"time"
)

// Op is a method of a Fake that can be made to fail.
type Op string

// Each Op is named after the operation that it affects.
const (
	OpSpace           Op = "Space"
	OpShares          Op = "Shares"
	OpShare           Op = "Share"
	OpWarnings        Op = "Warnings"
	OpGeneration      Op = "Generation"
	OpSnapshot        Op = "Snapshot"
	OpSnapshots       Op = "Snapshots"
	OpHoldSnapshot    Op = "HoldSnapshot"
	OpReleaseSnapshot Op = "ReleaseSnapshot"
	OpSweepSnapshots  Op = "SweepSnapshots"
	OpEstimate        Op = "Estimate"
	OpSend            Op = "Send"
	OpOpenSource      Op = "OpenSource"
	OpLock            Op = "Lock"
	OpReceive         Op = "Receive"
	OpReplicas        Op = "Replicas"
	OpFind            Op = "Find"
	OpDelete          Op = "Delete"
	OpSaveDeleted     Op = "SaveDeleted"
	OpSweep           Op = "Sweep"
	OpChanged         Op = "Changed"
	OpRestore         Op = "Restore"
	OpPromote         Op = "Promote"
	OpWriteMeta       Op = "WriteMeta"
	OpPlanRevert      Op = "PlanRevert"
	OpRevert          Op = "Revert"
	OpCheckIdle       Op = "CheckIdle"
	OpSearchOpenFiles Op = "SearchOpenFiles" // the slow part of Freeze and CheckIdle; it reports progress during a Pause
	OpCountAll        Op = "CountAll"        // CountChanges without Before
)

// ErrCrashed is returned by calls that were in progress when a Fake crashed.
var ErrCrashed = errors.New("pool crashed")

// Fault describes a failure to inject with [Fake.Inject].
type Fault struct {
	Op  Op
	Err error // error to return

	Nth   int   // fail the Nth call after injection; 0 and 1 both mean the next
	Every bool  // also fail all later calls
	Bytes int64 // Send, Receive and Revert only: fail after this many bytes; shorter ones succeed
	Late  bool  // fail after doing the work, as if the reply were lost

	Pause time.Duration // not for Send and Receive: wait after the work, so that others see its result first
}

// faults counts calls and matches them against injected faults. It is safe for concurrent use. The
// zero value has no faults.
type faults struct {
	mu      sync.Mutex
	calls   map[Op]int
	pending []Fault // Nth is an absolute call number here
}

func (f *faults) inject(x Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	x.Nth = max(x.Nth, 1) + f.calls[x.Op]
	f.pending = append(f.pending, x)
}

// next counts a call of op and returns the matching fault, or the zero Fault.
func (f *faults) next(op Op) Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.calls == nil {
		f.calls = map[Op]int{}
	}
	f.calls[op]++
	n := f.calls[op]
	i := slices.IndexFunc(f.pending, func(x Fault) bool {
		return x.Op == op && (x.Nth == n || x.Every && x.Nth <= n)
	})
	if i < 0 {
		return Fault{}
	}
	return f.pending[i]
}

func (f *faults) count(op Op) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.calls[op]
}

func (f *faults) heal() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending = nil
}

// early returns the error to report before doing any work, if any.
func (x Fault) early() error {
	if x.Late || x.Bytes > 0 {
		return nil
	}
	return x.Err
}

// late returns the error to report after doing the work, if any.
func (x Fault) late() error {
	if !x.Late {
		return nil
	}
	return x.Err
}
