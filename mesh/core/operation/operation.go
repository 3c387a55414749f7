// Package operation runs long jobs other than replication runs: verifications and restores.
package operation

import (
	"context"
	"errors"
	"sync"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/runs"
)

// Job identifies the work of an operation. Equal jobs have the same result.
type Job struct {
	Kind        string
	Subject     string // at most one operation runs on a subject
	Description string // for users; names the main parameters
	CancelHint  hint.Hint
	Options     any // comparable; the parameters that Description omits
}

func (j Job) isSameAs(other Job) bool {
	return j.Kind == other.Kind && j.Subject == other.Subject && j.Description == other.Description && j.Options == other.Options
}

// Work does a job. Its result may accompany an error.
type Work[R any] func(context.Context, *Operation) (R, error)

// Status is the progress or the end of an operation.
type Status struct {
	Kind, Subject      string
	Step               string // the part that is in progress
	StartedAt, EndedAt time.Time
	DoneBytes          int64
	BytesPerSecond     float64 // zero: unknown
	Err                error
}

// Operation is one execution of a job. It is safe for concurrent use.
type Operation struct {
	unlimited bool // see IsUnlimited
	automatic bool // see Automatically

	job    Job
	now    func() time.Time
	cancel context.CancelCauseFunc
	done   chan struct{}

	mu     sync.Mutex
	status Status
	bytes  func() int64 // nil until CountWith
	meter  runs.RateMeter
}

// Handle is an operation whose work has a result of type R. It is safe for concurrent use.
type Handle[R any] struct {
	*Operation
	result R // set before the operation ends
}

// handle is a Handle with any type of result.
type handle interface{ operation() *Operation }

func (h *Handle[R]) operation() *Operation { return h.Operation }

// Set holds the operations of an appliance. It is safe for concurrent use.
type Set struct {
	now     func() time.Time
	started chan func(context.Context)

	mu     sync.Mutex
	latest map[string]handle // by subject
}

// NewSet returns an empty set. Operations start only while Run is running.
func NewSet(now func() time.Time) *Set {
	return &Set{now: now, started: make(chan func(context.Context)), latest: map[string]handle{}}
}

// Run executes operations until ctx is done, then cancels them and waits.
func (s *Set) Run(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case run := <-s.started:
			all.Go(func() { run(ctx) })
		}
	}
}

// Start starts a job, which outlives ctx. If the same job is running, Start
// returns that operation. A different job on the same subject is an error.
func Start[R any](ctx context.Context, s *Set, job Job, work Work[R]) (*Handle[R], error) {
	s.mu.Lock()
	if latest, found := s.latest[job.Subject]; found && latest.operation().Running() {
		s.mu.Unlock()
		same, hasSameResult := latest.(*Handle[R])
		staysLimited := IsUnlimited(ctx) && !latest.operation().unlimited
		if !latest.operation().job.isSameAs(job) || !hasSameResult || staysLimited {
			return nil, latest.operation().refusal()
		}
		return same, nil
	}
	own, cancel := context.WithCancelCause(WithQuickPreview(context.WithoutCancel(ctx), false))
	o := &Operation{
		job: job, now: s.now, cancel: cancel, done: make(chan struct{}), unlimited: IsUnlimited(ctx), automatic: isAutomatic(ctx),
		status: Status{Kind: job.Kind, Subject: job.Subject, StartedAt: s.now()},
	}
	h := &Handle[R]{Operation: o}
	s.latest[job.Subject] = h
	s.mu.Unlock()

	run := func(daemon context.Context) {
		defer context.AfterFunc(daemon, func() { cancel(errors.New("the daemon is stopping")) })()
		result, err := work(own, o)
		h.result = result
		o.end(err)
	}
	select {
	case s.started <- run:
		return h, nil
	case <-ctx.Done():
		o.end(context.Cause(ctx))
		return nil, context.Cause(ctx)
	}
}

// Latest returns the running or last operation on a subject, or nil.
func (s *Set) Latest(subject string) *Operation {
	s.mu.Lock()
	defer s.mu.Unlock()
	if latest, found := s.latest[subject]; found {
		return latest.operation()
	}
	return nil
}

// Find returns the running operation on a subject if its result has the type R, and otherwise nil.
func Find[R any](s *Set, subject string) *Handle[R] {
	if h := Last[R](s, subject); h != nil && h.Running() {
		return h
	}
	return nil
}

// Last is like Find, but also returns an operation that has ended.
func Last[R any](s *Set, subject string) *Handle[R] {
	s.mu.Lock()
	defer s.mu.Unlock()
	h, _ := s.latest[subject].(*Handle[R])
	return h
}

// Running returns the status of each running operation.
func (s *Set) Running() []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := []Status{}
	for _, h := range s.latest {
		if status := h.operation().Status(); status.EndedAt.IsZero() {
			list = append(list, status)
		}
	}
	return list
}

func (o *Operation) end(err error) {
	o.cancel(nil)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.status.EndedAt = o.now()
	o.status.Err = err
	close(o.done)
}

// Running reports whether o, which may be nil, has not ended.
func (o *Operation) Running() bool { return o != nil && o.Status().EndedAt.IsZero() }

// CountWith sets the function that returns the bytes done so far.
func (o *Operation) CountWith(bytes func() int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.bytes = bytes
}

// Status returns the progress or the end.
func (o *Operation) Status() Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.bytes != nil {
		o.status.DoneBytes = o.bytes()
		if rate := o.meter.Rate(o.now(), o.status.DoneBytes); rate > 0 {
			o.status.BytesPerSecond = rate
		}
	}
	return o.status
}

// Wait returns the error of the operation once it has ended.
func (o *Operation) Wait(ctx context.Context) error {
	select {
	case <-o.done:
		return o.Status().Err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Cancel asks the operation to stop.
func (o *Operation) Cancel() { o.cancel(runs.ErrCancelled) }

// Result returns the result and the error of the operation once it has ended.
func (h *Handle[R]) Result(ctx context.Context) (result R, err error) {
	select {
	case <-h.done:
		return h.result, h.Status().Err
	case <-ctx.Done():
		return result, context.Cause(ctx)
	}
}

// Follow sends the status of the operation until it ends. The result is zero until then.
func (h *Handle[R]) Follow(ctx context.Context, send func(Status, R) error) error {
	return Poll(ctx, func() <-chan struct{} { return h.done }, func() (bool, error) {
		status := h.Status()
		hasEnded := !status.EndedAt.IsZero()
		var result R
		if hasEnded {
			result = h.result
		}
		return hasEnded, send(status, result)
	})
}

// SetStep names the part of the work that is in progress.
func (o *Operation) SetStep(step string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.status.Step = step
}
