package api

import (
	"context"
	"errors"
	"sync"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/runs"
)

// operations are long works that are no runs, at most one at a time about each subject.
// Safe for concurrent use.
type operations struct {
	begun chan func(context.Context)

	mu    sync.Mutex
	known map[string]*operation // by subject: the one that goes on, or the last
}

// job identifies the work of an operation. Equal jobs have the same result.
type job struct {
	kind, subject string
	description   string // for users; includes every parameter
	cancelHint    string
}

// operation is one execution of a job.
type operation struct {
	job    job
	cancel context.CancelCauseFunc
	done   chan struct{} // closed at its end

	mu    sync.Mutex
	shown control.Operation
	read  func() int64 // bytes so far; nil: none yet
	meter runs.RateMeter
}

// RunOperations carries out what is begun until ctx is done, and waits for it.
func (a *API) RunOperations(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case work := <-a.operations.begun:
			all.Go(func() { work(ctx) })
		}
	}
}

// operate starts a job and follows it. If the same job is running, it follows that
// one. A different job on the same subject is an error.
func (a *API) operate(
	ctx context.Context, j job, send func(control.Operation) error, do func(context.Context, *operation) (*control.Verification, error),
) error {
	own, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	o := &operation{job: j, cancel: cancel, done: make(chan struct{}), shown: control.Operation{Kind: j.kind, Subject: j.subject, StartedAt: a.Now()}}
	a.operations.mu.Lock()
	other := a.operations.known[j.subject]
	goesOn := other.running()
	if !goesOn {
		a.operations.known[j.subject] = o
	}
	a.operations.mu.Unlock()
	if goesOn {
		cancel(nil)
		if other.job != j {
			return control.Fail(control.CodeOperationRunning, "running", other.job.description, "cures", other.job.cancelHint)
		}
		return a.follow(ctx, other, send)
	}
	work := func(ctx context.Context) {
		defer cancel(nil)
		defer context.AfterFunc(ctx, func() { cancel(errors.New("the daemon is stopping")) })()
		result, err := do(own, o)
		o.end(a.Now(), result, err)
	}
	select {
	case a.operations.begun <- work:
		return a.follow(ctx, o, send)
	case <-ctx.Done():
		o.end(a.Now(), nil, context.Cause(ctx))
		return context.Cause(ctx)
	}
}

func (o *operation) end(now time.Time, result *control.Verification, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.shown.EndedAt, o.shown.Verified = now, result
	if err != nil {
		o.shown.Error = control.AsError(err)
	}
	close(o.done)
}

// reads tells where the number of bytes done comes from.
func (o *operation) reads(bytes func() int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.read = bytes
}

func (o *operation) now(now time.Time) control.Operation {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.read != nil {
		o.shown.DoneBytes = o.read()
		if rate := o.meter.Rate(now, o.shown.DoneBytes); rate > 0 {
			o.shown.BytesPerSecond = &rate
		}
	}
	return o.shown
}

// follow tells how an operation goes until it ends, if send is not nil.
func (a *API) follow(ctx context.Context, o *operation, send func(control.Operation) error) error {
	if send == nil {
		return nil
	}
	return poll(ctx, func() <-chan struct{} { return o.done }, func() (bool, error) {
		now := o.now(a.Now())
		return !now.EndedAt.IsZero(), send(now)
	})
}

// Operations lists those that go on.
func (a *API) Operations() []control.Operation {
	list := []control.Operation{}
	a.operations.mu.Lock()
	defer a.operations.mu.Unlock()
	for _, o := range a.operations.known {
		if now := o.now(a.Now()); now.EndedAt.IsZero() {
			list = append(list, now)
		}
	}
	return list
}

// get returns the operation about a subject that goes on, or the last one; nil: there was none.
func (os *operations) get(subject string) *operation {
	os.mu.Lock()
	defer os.mu.Unlock()
	return os.known[subject]
}

// running reports whether o, which may be nil, has not ended.
func (o *operation) running() bool {
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.shown.EndedAt.IsZero()
}
