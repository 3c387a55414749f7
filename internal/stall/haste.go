package stall

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// haste is the state of a hurried request. A nil pointer stands for a patient one.
type haste struct {
	skipped     sync.Map // the names of the places that were late
	hasGaps     atomic.Bool
	isCommitted atomic.Bool
}

type hasteKey struct{}

func hasteOf(ctx context.Context) *haste {
	h, _ := ctx.Value(hasteKey{}).(*haste)
	return h
}

func (h *haste) isOn() bool { return h != nil && !h.isCommitted.Load() }

func (h *haste) skip(place string) {
	h.skipped.Store(place, true)
	h.hasGaps.Store(true)
}

func (h *haste) hasSkipped(place string) bool {
	if h == nil {
		return false
	}
	_, found := h.skipped.Load(place)
	return found
}

// Hurry returns a context in which a place that is slow once fails with ErrLate from then on.
func Hurry(ctx context.Context) context.Context {
	return context.WithValue(ctx, hasteKey{}, new(haste))
}

// Patient undoes Hurry.
func Patient(ctx context.Context) context.Context {
	return context.WithValue(ctx, hasteKey{}, (*haste)(nil))
}

// Attempt runs work in a hurry. If it fails after skipping a place, Attempt repeats it patiently. work must therefore fail
// if a skipped place could change its result, and must call Commit before it changes or sends anything.
func Attempt(ctx context.Context, work func(context.Context) error) error {
	hurried := Hurry(ctx)
	err := work(hurried)
	if err == nil || !IsProvisional(hurried) || ctx.Err() != nil {
		return err
	}
	return work(Patient(ctx))
}

// IsProvisional reports whether a failure would make Attempt repeat the work.
func IsProvisional(ctx context.Context) bool {
	h := hasteOf(ctx)
	return h.isOn() && h.hasGaps.Load()
}

// Commit makes the present attempt the last. It skips no further place.
func Commit(ctx context.Context) {
	if h := hasteOf(ctx); h != nil {
		h.isCommitted.Store(true)
	}
	if committed, isWatched := ctx.Value(commitKey{}).(*atomic.Bool); isWatched {
		committed.Store(true)
	}
}

type commitKey struct{}

// WatchCommit lets a caller with its own reason to repeat some work find out whether that has called Commit.
func WatchCommit(ctx context.Context) (_ context.Context, isCommitted func() bool) {
	committed := new(atomic.Bool)
	return context.WithValue(ctx, commitKey{}, committed), committed.Load
}

// Ask sends a query to a place on the network. A hurried request cancels the query after Brief. It does not wait for it
// to return, because cleaning up may need the same place.
func Ask[T any](ctx context.Context, place string, query func(context.Context) (T, error)) (none T, _ error) {
	h := hasteOf(ctx)
	if h.hasSkipped(place) {
		return none, ErrLate
	}
	if !h.isOn() {
		return query(ctx)
	}
	ctx, cancel := context.WithCancel(Patient(ctx))
	defer cancel()
	var answer T
	failure := make(chan error, 1)
	go func() {
		var err error
		answer, err = query(ctx)
		failure <- err
	}()
	select {
	case err := <-failure:
		return answer, err
	case <-time.After(Brief):
		h.skip(place)
		return none, ErrLate
	}
}
