// Package operation runs long jobs other than replication runs: verifications and restores.
package operation

import (
	"context"
	"errors"
	"sync"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/mesh/runs"
)

// Job identifies the work of an operation. Equal jobs have the same result.
type Job struct {
	Kind        string
	Subject     string // at most one operation runs on a subject
	Description string // for users; names the main parameters
	CancelHint  string
	Options     any // comparable; the parameters that Description omits
}

// Work does a job. Its result may accompany an error.
type Work func(context.Context, *Operation) (any, error)

// Status is the progress or the end of an operation.
type Status struct {
	Kind, Subject      string
	Step               string // the part that is in progress
	StartedAt, EndedAt time.Time
	DoneBytes          int64
	BytesPerSecond     float64 // zero: unknown
	Result             any
	Err                error
}

// Operation is one execution of a job. It is safe for concurrent use.
type Operation struct {
	job    Job
	now    func() time.Time
	cancel context.CancelCauseFunc
	done   chan struct{}

	mu     sync.Mutex
	status Status
	bytes  func() int64 // nil until CountWith
	meter  runs.RateMeter
}

// Set holds the operations of an appliance. It is safe for concurrent use.
type Set struct {
	now     func() time.Time
	started chan func(context.Context)

	mu     sync.Mutex
	latest map[string]*Operation // by subject
}

// NewSet returns an empty set. Operations start only while Run is running.
func NewSet(now func() time.Time) *Set {
	return &Set{now: now, started: make(chan func(context.Context)), latest: map[string]*Operation{}}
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
func (s *Set) Start(ctx context.Context, job Job, work Work) (*Operation, error) {
	s.mu.Lock()
	if other := s.latest[job.Subject]; other.Running() {
		s.mu.Unlock()
		if other.job != job {
			return nil, fail.OperationRunning(other.job.Description, other.job.CancelHint)
		}
		return other, nil
	}
	own, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	o := &Operation{
		job: job, now: s.now, cancel: cancel, done: make(chan struct{}),
		status: Status{Kind: job.Kind, Subject: job.Subject, StartedAt: s.now()},
	}
	s.latest[job.Subject] = o
	s.mu.Unlock()

	run := func(daemon context.Context) {
		defer context.AfterFunc(daemon, func() { cancel(errors.New("the daemon is stopping")) })()
		o.end(work(own, o))
	}
	select {
	case s.started <- run:
		return o, nil
	case <-ctx.Done():
		o.end(nil, context.Cause(ctx))
		return nil, context.Cause(ctx)
	}
}

// Latest returns the running or last operation on a subject, or nil.
func (s *Set) Latest(subject string) *Operation {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest[subject]
}

// Running returns the status of each running operation.
func (s *Set) Running() []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := []Status{}
	for _, o := range s.latest {
		if o.Running() {
			list = append(list, o.Status())
		}
	}
	return list
}

func (o *Operation) end(result any, err error) {
	o.cancel(nil)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.status.EndedAt = o.now()
	o.status.Result = result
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

// Status returns the progress or the result.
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

// Cancel asks the operation to stop.
func (o *Operation) Cancel() { o.cancel(runs.ErrCancelled) }

// Follow sends the status of o until it ends.
func (o *Operation) Follow(ctx context.Context, send func(Status) error) error {
	return Poll(ctx, func() <-chan struct{} { return o.done }, func() (bool, error) {
		status := o.Status()
		return !status.EndedAt.IsZero(), send(status)
	})
}

// SetStep names the part of the work that is in progress.
func (o *Operation) SetStep(step string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.status.Step = step
}
