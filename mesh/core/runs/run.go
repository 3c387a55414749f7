// Package runs holds the in-memory state of replication runs: active runs, bandwidth limits and
// the scheduler's next steps. It also turns run errors into messages.
package runs

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/event"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Run is an active execution of a task, on the source or the target. Its stored record is
// authoritative; see state.RunState. The record is first written when the peer accepts a stream.
// Until then the run exists only in memory.
type Run struct {
	store  *state.Store
	log    *slog.Logger
	now    func() time.Time // the wall clock; nil means that of the system
	Cancel context.CancelCauseFunc
	ended  chan struct{} // closed when the run is no longer live

	// Quiet marks a scheduled run whose predecessor succeeded. If the share is unchanged, the run
	// writes no record, so that disks can stay in standby.
	Quiet atomic.Bool
	// Waiting marks a run that only waits for a vault to confirm it. It does not count against the limits on concurrent runs.
	Waiting atomic.Bool
	// Searched counts the files that a handover has tested for writers. It is zero before and after that search.
	Searched atomic.Int64
	// ReusedBytes is the part of the applied bytes that a vault already had. It says nothing about the speed of the line.
	ReusedBytes atomic.Int64

	mu  sync.Mutex
	rec state.Run
	// live adds in-memory progress to a record. It is nil until Progress is called.
	live func(*state.Run)

	Applied RateMeter // bytes applied by the target
	Line    RateMeter // bytes sent over the network
}

// New returns a run with the initial record rec. It does not write to the store.
func New(store *state.Store, log *slog.Logger, rec state.Run, cancel context.CancelCauseFunc) *Run {
	return &Run{store: store, log: log, Cancel: cancel, ended: make(chan struct{}), rec: rec}
}

// WithClock makes a new run take the time of its end from the wall clock now. It returns r.
func (r *Run) WithClock(now func() time.Time) *Run {
	r.now = now
	return r
}

// Record returns the run's record, including live progress.
func (r *Run) Record() state.Run {
	r.mu.Lock()
	rec, live := r.rec, r.live
	r.mu.Unlock()
	if live != nil && !rec.State.Final() {
		live(&rec)
	}
	return rec
}

// Stored returns the run's record without live progress.
func (r *Run) Stored() state.Run {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rec
}

// Recorded reports whether the run has a stored record, which means that it had data to send.
func (r *Run) Recorded() bool { return r.Stored().State > state.Planned }

// AllSent marks the run as committing, in memory, once the whole stream has been transferred.
func (r *Run) AllSent() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rec.State = state.Committing
}

// Set replaces the in-memory record. Call it before other code depends on the record.
func (r *Run) Set(rec state.Run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rec = rec
}

// Progress sets the function that supplies live progress.
func (r *Run) Progress(live func(*state.Run)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.live = live
}

// Become moves the run to next, which may be its current state. It applies change and stores the
// record in one transaction, then logs the transition. An invalid transition is an ordinary error,
// because a peer can cause one by sending messages out of order.
func (r *Run) Become(next state.RunState, change func(tx *state.Tx, rec *state.Run) error) error {
	rec := r.Record()
	from := rec.State
	if !from.CanBecome(next) && (next != from || from.Final()) {
		return fmt.Errorf("run %d of %s: %s cannot become %s", rec.Number, rec.Task, from, next)
	}
	rec.State = next
	if next.Final() {
		rec.Ended = wallclock.Read(r.now)
	}
	err := r.store.Update(func(tx *state.Tx) error {
		if err := change(tx, &rec); err != nil {
			return err
		}
		return tx.PutRun(rec)
	})
	if err != nil {
		return fmt.Errorf("record run %d of %s as %s: %w", rec.Number, rec.Task, next, err)
	}
	r.Set(rec)
	r.report(from, rec)
	return nil
}

// report publishes an event when a transfer starts or ends, and logs other transitions at debug level.
func (r *Run) report(from state.RunState, rec state.Run) {
	log := r.log.With("task", rec.Task, "run", rec.Number)
	switch {
	case rec.State == state.Failed:
		event.RunFailed(from, rec.Code, ReasonOf(rec).String(), rec.Ended.Sub(rec.Started)).Publish(log)
	case rec.State == state.Done && rec.Kind != state.Unchanged:
		event.RunSucceeded(rec.Kind, rec.Snapshot, rec.StreamBytes, rec.Ended.Sub(rec.Started)).Publish(log)
	case rec.State == state.Sending:
		event.RunStarted(rec.Kind, rec.Snapshot).Publish(log)
	case rec.State == state.Cancelled, rec.State == state.Paused:
		event.RunStopped(rec.State, ReasonOf(rec).String()).Publish(log)
	default:
		log.Debug("run", "from", from, "to", rec.State)
	}
}

// Key identifies an active run. A task has at most one on each side.
type Key struct {
	Side state.Side
	Peer certs.ID // zero on the sending side: task names are unique there
	Task string
}

// KeyOf returns the key of the run that rec describes.
func KeyOf(rec state.Run) Key {
	key := Key{Side: rec.Side, Task: rec.Task}
	if rec.Side == state.Receive {
		key.Peer = rec.Peer
	}
	return key
}

// Set holds the active runs of this appliance. It is safe for concurrent use.
type Set struct {
	mu   sync.Mutex
	live map[Key]*Run
	turn chan struct{} // closed and replaced when a run is added or removed
}

// NewSet returns an empty Set.
func NewSet() *Set { return &Set{live: map[Key]*Run{}, turn: make(chan struct{})} }

// Turned returns a channel that is closed the next time a run starts or ends.
func (rs *Set) Turned() <-chan struct{} {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.turn
}

// notifyLocked wakes the callers waiting on Turned. rs.mu must be held.
func (rs *Set) notifyLocked() {
	close(rs.turn)
	rs.turn = make(chan struct{})
}

// Add registers r. It returns false if the task already has an active run.
func (rs *Set) Add(r *Run) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	key := KeyOf(r.rec)
	if rs.live[key] != nil {
		return false
	}
	rs.live[key] = r
	rs.notifyLocked()
	return true
}

// Replace ends any active run of the same task and registers r. It returns a refusal if the old
// run does not end in time.
func (rs *Set) Replace(ctx context.Context, r *Run) *wire.Refusal {
	for !rs.Add(r) {
		if refusal := rs.supersede(ctx, KeyOf(r.rec)); refusal != nil {
			return refusal
		}
	}
	return nil
}

// Admit decides atomically whether the active run r may receive data. It calls room with the other
// recorded runs and, unless room refuses, makes rec the record of r.
func (rs *Set) Admit(r *Run, rec state.Run, room func(others []state.Run) *wire.Refusal) *wire.Refusal {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	var others []state.Run
	for _, o := range rs.live {
		if o != r && o.Recorded() {
			others = append(others, o.Stored())
		}
	}
	refusal := room(others)
	if refusal == nil {
		r.Set(rec)
	}
	return refusal
}

// A superseded run gets supersedeGrace to end by itself, because the source's final message may be
// in flight on another stream. It is then cancelled and has supersedeTimeout to stop.
const (
	supersedeGrace   = time.Second
	supersedeTimeout = 20 * time.Second
)

// supersede ends the active run of a task, if any. A source starts a run only after the previous
// one has ended, even if the target missed that end.
func (rs *Set) supersede(ctx context.Context, key Key) *wire.Refusal {
	old, ok := rs.Get(key)
	if !ok {
		return nil
	}
	defer time.AfterFunc(supersedeGrace, func() { old.Cancel(errSuperseded) }).Stop()
	select {
	case <-old.ended:
		return nil
	case <-ctx.Done():
	case <-time.After(supersedeGrace + supersedeTimeout):
	}
	return &wire.Refusal{Code: wire.Busy, Text: "a run of this task is being received already"}
}

// Remove unregisters r and marks it as ended. Call it once per run.
func (rs *Set) Remove(r *Run) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.live, KeyOf(r.rec))
	close(r.ended)
	rs.notifyLocked()
}

// Get returns the active run with the given key.
func (rs *Set) Get(key Key) (*Run, bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r, ok := rs.live[key]
	return r, ok
}

// Searched returns Run.Searched of a local task's active run, or zero.
func (rs *Set) Searched(task string) int64 {
	r, isActive := rs.Get(Key{Side: state.Send, Task: task})
	if !isActive {
		return 0
	}
	return r.Searched.Load()
}

// All returns the active runs in unspecified order.
func (rs *Set) All() []*Run {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return slices.Collect(maps.Values(rs.live))
}

// CancelWhere cancels the matching runs with the cause why and returns their number.
func (rs *Set) CancelWhere(match func(state.Run) bool, why error) int {
	n := 0
	for _, r := range rs.All() {
		if match(r.Record()) {
			r.Cancel(why)
			n++
		}
	}
	return n
}

// Live returns the run that rec describes and reports whether it is still active.
func (rs *Set) Live(rec state.Run) (*Run, bool) {
	r, ok := rs.Get(KeyOf(rec))
	return r, ok && r.Stored().Number == rec.Number
}
