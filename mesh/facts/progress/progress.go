// Package progress derives one figure for each place that this appliance is copying to: the bytes that have arrived, a
// total that includes the waiting shares, and the time left. All sizes count the data before compression.
//
// The runs to a place form a batch, which lasts until none of its tasks runs or waits. Nothing is stored. After a restart,
// the tasks show which first copies belong together, and those are measured again.
package progress

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
)

// sampleInterval is the time between two updates while runs are active.
const sampleInterval = time.Second

// Place is the progress of the copies to one place.
type Place struct {
	Target    state.PolicyTarget
	StartedAt time.Time
	FirstCopy bool // an unfinished task has no copy yet
	Paused    bool // nothing runs until a window opens

	Running, Waiting int64 // tasks
	Unmeasured       int64 // those of them whose size TotalBytes lacks

	DoneBytes, TotalBytes int64
	LeftBytes             map[string]int64 // by unfinished task
	BytesPerSecond        float64          // without the data that the place already had
	Remaining             time.Duration    // 0: unknown
}

// Deps are the dependencies of a Service.
type Deps struct {
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Runs    *runs.Set
	Steps   *runs.Steps
	Limits  *runs.Limits
	Log     *slog.Logger
}

// Service follows the outgoing runs. It is safe for concurrent use.
type Service struct {
	Deps

	updating   chan struct{} // held during an update, so that observations apply in order
	unmeasured chan struct{} // signals that a share may need measuring

	mu      sync.Mutex
	batches map[state.PolicyTarget]*batch
	latest  []Place // replaced, but never modified
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{Deps: d, updating: make(chan struct{}, 1), unmeasured: make(chan struct{}, 1), batches: map[state.PolicyTarget]*batch{}}
}

// Run samples the runs and measures the waiting shares until ctx is done. It does nothing while no run is active.
func (svc *Service) Run(ctx context.Context) error {
	var measuring sync.WaitGroup
	defer measuring.Wait()
	measuring.Go(func() { svc.serveMeasurements(ctx) })
	turned := svc.Runs.Turned()
	for {
		if len(svc.Runs.All()) == 0 && !await(ctx, turned) {
			return nil
		}
		if !await(ctx, time.After(sampleInterval)) {
			return nil
		}
		turned = svc.Runs.Turned()
		if svc.isIdle() {
			continue
		}
		if _, err := svc.Current(); err != nil { // the scheduler and the status report it too
			svc.Log.Debug("progress not updated", "err", err)
		}
	}
}

// await reports false if ctx ends before the event.
func await[T any](ctx context.Context, event <-chan T) bool {
	select {
	case <-event:
		return true
	case <-ctx.Done():
		return false
	}
}

// isIdle reports whether the outgoing runs, if any, are only checking for changes.
func (svc *Service) isIdle() bool {
	isSending := slices.ContainsFunc(svc.Runs.All(), func(r *runs.Run) bool { return r.Stored().Side == state.Send && r.Recorded() })
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return !isSending && len(svc.batches) == 0
}

// Latest is like Current, but may be a second old. It does no I/O.
func (svc *Service) Latest() []Place {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.latest
}

// Current returns the places whose copies are under way or paused. The caller must not modify the result.
func (svc *Service) Current() ([]Place, error) {
	svc.updating <- struct{}{}
	defer func() { <-svc.updating }()
	observed, err := svc.observe()
	if err != nil {
		return nil, err
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	maps.DeleteFunc(observed, func(_ state.PolicyTarget, all []work) bool { return !slices.ContainsFunc(all, work.isUnfinished) })
	maps.DeleteFunc(svc.batches, func(target state.PolicyTarget, _ *batch) bool { return observed[target] == nil })
	var places []Place
	for target, all := range observed {
		if svc.batches[target] == nil && !slices.ContainsFunc(all, work.hasBegun) {
			continue
		}
		if place, isShown := svc.batchOf(target).update(all, time.Now()); isShown {
			place.Target = target
			places = append(places, place)
		}
	}
	slices.SortFunc(places, func(a, b Place) int {
		return cmp.Or(cmp.Compare(a.Target.Pool, b.Target.Pool), cmp.Compare(a.Target.Appliance.String(), b.Target.Appliance.String()))
	})
	svc.latest = places
	select {
	case svc.unmeasured <- struct{}{}:
	default: // a signal is already pending
	}
	return places, nil
}

// Ended counts a run that is about to leave the active ones.
func (svc *Service) Ended(run *runs.Run) {
	rec := run.Stored()
	if rec.Side != state.Send || rec.Peer.IsZero() || !sendsData(rec) {
		return
	}
	ended := transferOf(run)
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.batchOf(state.PolicyTarget{Appliance: rec.Peer, Pool: rec.Pool}).end(rec.Task, ended)
}

// batchOf begins a batch if the place has none. The caller holds mu.
func (svc *Service) batchOf(target state.PolicyTarget) *batch {
	if svc.batches[target] == nil {
		svc.batches[target] = newBatch(time.Now())
	}
	return svc.batches[target]
}
