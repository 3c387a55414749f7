package web

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/mesh/control"
)

// jobWait is how long a request waits for a job before the job moves to the background.
const jobWait = 2 * time.Second

// job is an action that outlives its request, so that a closed tab or a proxy's timeout does not
// abort it. Every page shows its progress, and then its result until the user closes it.
type job struct {
	ID, Title   string
	Cancellable bool

	cancel  context.CancelCauseFunc
	bytes   atomic.Int64
	result  atomic.Pointer[jobResult]
	warning string // of the operation that it follows; used only by its goroutine
}

type jobResult struct {
	outcome
	Error *control.Error
}

// DoneBytes returns the progress.
func (j *job) DoneBytes() int64 { return j.bytes.Load() }

// Result returns nil while the job is running.
func (j *job) Result() *jobResult { return j.result.Load() }

// follow records the progress of an operation and returns its error.
func (j *job) follow(o control.Operation) error {
	j.bytes.Store(o.DoneBytes)
	j.warning = o.Warning
	if o.Error != nil {
		return o.Error
	}
	return nil
}

// jobs holds the jobs of all sessions. It is safe for concurrent use.
type jobs struct {
	running sync.WaitGroup

	mu      sync.Mutex
	all     []*job
	stopped bool
}

var (
	errJobCancelled = errors.New("it was cancelled")
	errStopping     = errors.New("the daemon is stopping")
)

// cancelledByUser reports whether the user cancelled the job that ctx belongs to.
func cancelledByUser(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errJobCancelled) }

type jobFunc func(context.Context, *job) (outcome, error)

// run is runAs for a job that the user may cancel.
func (js *jobs) run(ctx context.Context, title string, work jobFunc) (outcome, error) {
	return js.runAs(ctx, &job{Title: title, Cancellable: true}, work)
}

// runAs starts work as the job j. It returns the result if that is ready within jobWait, and otherwise
// an empty outcome.
func (js *jobs) runAs(ctx context.Context, j *job, work jobFunc) (outcome, error) {
	own, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	j.ID, j.cancel = rand.Text(), cancel
	ended := make(chan error, 1)
	err := js.start(j, func() {
		defer cancel(nil)
		out, err := work(own, j)
		if j.warning != "" {
			out.Details = append(out.Details, "Warning: "+j.warning)
		}
		result := &jobResult{outcome: out}
		if err != nil {
			result = &jobResult{Error: control.AsError(cmp.Or(context.Cause(own), err))}
		}
		j.result.Store(result)
		ended <- err
	})
	if err != nil {
		return outcome{}, err
	}
	select {
	case err := <-ended:
		js.close(j.ID)
		return j.Result().outcome, err
	case <-time.After(jobWait):
	case <-ctx.Done():
	}
	return outcome{}, nil
}

func (js *jobs) start(j *job, work func()) error {
	js.mu.Lock()
	defer js.mu.Unlock()
	if js.stopped {
		return errStopping
	}
	js.all = append(js.all, j)
	js.running.Go(work)
	return nil
}

func (js *jobs) list() []*job {
	js.mu.Lock()
	defer js.mu.Unlock()
	return slices.Clone(js.all)
}

// close forgets a job if it has ended.
func (js *jobs) close(id string) {
	js.mu.Lock()
	defer js.mu.Unlock()
	js.all = slices.DeleteFunc(js.all, func(j *job) bool { return j.ID == id && j.Result() != nil })
}

func (js *jobs) cancel(id string) {
	for _, j := range js.list() {
		if j.ID == id && j.Cancellable {
			j.cancel(errJobCancelled)
		}
	}
}

// stop cancels all jobs and waits for them.
func (js *jobs) stop() {
	js.mu.Lock()
	js.stopped = true
	js.mu.Unlock()
	for _, j := range js.list() {
		j.cancel(errStopping)
	}
	js.running.Wait()
}

func (s *Server) cancelJob(r *http.Request) (*form, error) {
	return &form{Title: "Cancel the job", Button: "Cancel job", submit: func(context.Context) (outcome, error) {
		s.jobs.cancel(param(r, "job"))
		return outcome{}, nil
	}}, nil
}

func (s *Server) closeJob(r *http.Request) (*form, error) {
	return &form{Title: "Close the result", Button: "Close", submit: func(context.Context) (outcome, error) {
		s.jobs.close(param(r, "job"))
		return outcome{}, nil
	}}, nil
}
