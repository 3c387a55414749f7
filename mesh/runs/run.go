// Package runs holds what an appliance knows of the runs of its tasks while it is up: the
// live ones with their records, the rates they are held to, what the schedule says of the
// next ones, and why one did not succeed.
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
	"btrmesh/mesh/internal/event"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Run is one execution of a task while it lasts, on either side. Its record is
// the truth: see state.RunState. It begins when the other side has agreed to a
// stream; until then there is no more than this.
type Run struct {
	store  *state.Store
	log    *slog.Logger
	Cancel context.CancelCauseFunc
	ended  chan struct{} // closed when the run is no longer live

	// Quiet: the schedule alone asks for the run, and all went well before. If
	// nothing is new it leaves no record, so that a disk sleeps on.
	Quiet atomic.Bool

	mu  sync.Mutex
	rec state.Run
	// live gives the progress that is not persisted; nil before any.
	live func(*state.Run)

	Applied RateMeter // of what the target has applied
	Line    RateMeter // of what went over the line
}

func New(store *state.Store, log *slog.Logger, rec state.Run, cancel context.CancelCauseFunc) *Run {
	return &Run{store: store, log: log, Cancel: cancel, ended: make(chan struct{}), rec: rec}
}

// Record returns the run as it stands, with live progress.
func (r *Run) Record() state.Run {
	r.mu.Lock()
	rec, live := r.rec, r.live
	r.mu.Unlock()
	if live != nil && !rec.State.Final() {
		live(&rec)
	}
	return rec
}

// Stored returns the run as it is recorded.
func (r *Run) Stored() state.Run {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rec
}

// Recorded tells whether the run has a record: whether there is anything to send.
func (r *Run) Recorded() bool { return r.Stored().State > state.Planned }

// AllSent notes that all of the stream has come: now it is committed.
func (r *Run) AllSent() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rec.State = state.Committing
}

// Set replaces the record, before anything relies on it.
func (r *Run) Set(rec state.Run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rec = rec
}

// Progress sets where the live figures come from.
func (r *Run) Progress(live func(*state.Run)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.live = live
}

// Become moves the run to next, or leaves it where it is: it checks the edge, applies change
// to the record, persists both in one transaction, and logs. An edge that does not exist is
// an error of this run: a peer may say anything at any time, and asks for it then.
func (r *Run) Become(next state.RunState, change func(tx *state.Tx, rec *state.Run) error) error {
	rec := r.Record()
	from := rec.State
	if !from.CanBecome(next) && (next != from || from.Final()) {
		return fmt.Errorf("run %d of %s: %s cannot become %s", rec.Number, rec.Task, from, next)
	}
	rec.State = next
	if next.Final() {
		rec.Ended = time.Now().UTC()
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

// report logs one transition. Each is debug but the ones an operator tells
// another: how a run ended.
func (r *Run) report(from state.RunState, rec state.Run) {
	log := r.log.With("task", rec.Task, "run", rec.Number)
	switch {
	case rec.State == state.Failed:
		event.RunFailed(from, rec.Code, ReasonOf(rec), rec.Ended.Sub(rec.Started)).Publish(log)
	case rec.State == state.Done && rec.Kind != state.Unchanged:
		event.RunSucceeded(rec.Kind, rec.Snapshot, rec.StreamBytes, rec.Ended.Sub(rec.Started)).Publish(log)
	case rec.State == state.Sending:
		event.RunStarted(rec.Kind, rec.Snapshot).Publish(log)
	case rec.State == state.Cancelled, rec.State == state.Paused:
		event.RunStopped(rec.State, ReasonOf(rec)).Publish(log)
	default:
		log.Debug("run", "from", from, "to", rec.State)
	}
}

// Key names a live run: a task runs once at a time on each side.
type Key struct {
	Side state.Side
	Peer certs.ID // zero on the sending side: task names are unique there
	Task string
}

func KeyOf(rec state.Run) Key {
	key := Key{Side: rec.Side, Task: rec.Task}
	if rec.Side == state.Receive {
		key.Peer = rec.Peer
	}
	return key
}

// Set are the live runs of this appliance. Safe for concurrent use.
type Set struct {
	mu   sync.Mutex
	live map[Key]*Run
	turn chan struct{} // closed when one comes or goes, and then another
}

func NewSet() *Set { return &Set{live: map[Key]*Run{}, turn: make(chan struct{})} }

// Turned returns what is closed when the next run begins or ends.
func (rs *Set) Turned() <-chan struct{} {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.turn
}

// tell is called with the lock held.
func (rs *Set) tell() {
	close(rs.turn)
	rs.turn = make(chan struct{})
}

// Add registers r, or reports that its task is already running.
func (rs *Set) Add(r *Run) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	key := KeyOf(r.rec)
	if rs.live[key] != nil {
		return false
	}
	rs.live[key] = r
	rs.tell()
	return true
}

// Replace registers r in place of a live run of its task, which it ends first. It
// refuses r if that run does not end.
func (rs *Set) Replace(ctx context.Context, r *Run) *wire.Refusal {
	for !rs.Add(r) {
		if no := rs.supersede(ctx, KeyOf(r.rec)); no != nil {
			return no
		}
	}
	return nil
}

// Admit lets r, which is live, take data unless room has something against it beside
// the others that do: then rec is its record from now on.
func (rs *Set) Admit(r *Run, rec state.Run, room func(others []state.Run) *wire.Refusal) *wire.Refusal {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	var others []state.Run
	for _, o := range rs.live {
		if o != r && o.Recorded() {
			others = append(others, o.Stored())
		}
	}
	no := room(others)
	if no == nil {
		r.Set(rec)
	}
	return no
}

// An older run of a task gets endTime to end by itself, as the word of its source may be on
// its way on another stream, and then replaceTime to be ended.
const (
	endTime     = time.Second
	replaceTime = 20 * time.Second
)

// supersede ends the live run of a task, if there is one: a source begins a run only
// when the one before it is over, whether or not the end was heard of here.
func (rs *Set) supersede(ctx context.Context, key Key) *wire.Refusal {
	old, ok := rs.Get(key)
	if !ok {
		return nil
	}
	defer time.AfterFunc(endTime, func() { old.Cancel(errSuperseded) }).Stop()
	select {
	case <-old.ended:
		return nil
	case <-ctx.Done():
	case <-time.After(endTime + replaceTime):
	}
	return &wire.Refusal{Code: wire.Busy, Text: "a run of this task is being received already"}
}

func (rs *Set) Remove(r *Run) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.live, KeyOf(r.rec))
	close(r.ended)
	rs.tell()
}

func (rs *Set) Get(key Key) (*Run, bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r, ok := rs.live[key]
	return r, ok
}

// All returns the live runs in no order.
func (rs *Set) All() []*Run {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return slices.Collect(maps.Values(rs.live))
}

// CancelWhere ends the live runs that match, giving why as the cause.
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

// Live returns the run of a record while it lasts here.
func (rs *Set) Live(rec state.Run) (*Run, bool) {
	r, ok := rs.Get(KeyOf(rec))
	return r, ok && r.Stored().Number == rec.Number
}
