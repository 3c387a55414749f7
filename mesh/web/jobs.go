package web

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
	"btrmesh/state"
)

// jobWait is how long a request waits for a job before the job moves to the background.
const jobWait = 2 * time.Second

// job is an action that outlives its request, so that a closed tab or a proxy's timeout does not
// abort it. Every page shows its progress, and then its result: a plain success once, and any other until the user
// closes it.
type job struct {
	ID, Title   string
	Cancellable bool
	Resumes     bool   // the daemon finishes it after a restart, and repeating it would undo later work
	Form        string // URL of the form that repeats it; empty if it resumes
	Started     time.Time
	isSync      bool

	cancel    context.CancelCauseFunc
	bytes     atomic.Int64
	result    atomic.Pointer[jobResult]
	wasShown  atomic.Bool                        // a page has been loaded with its result
	operation atomic.Pointer[control.Operation]  // that it follows
	uncopied  atomic.Pointer[[]control.SyncCopy] // what a failed sync has left
}

type jobResult struct {
	form.Outcome
	Error       *problem.Error
	Interrupted bool // by a restart
}

// DoneBytes returns the progress.
func (j *job) DoneBytes() int64 { return j.bytes.Load() }

// Result returns nil while the job is running.
func (j *job) Result() *jobResult { return j.result.Load() }

// Operation returns the last progress of the operation that the job follows, or the zero value.
func (j *job) Operation() control.Operation { return *cmp.Or(j.operation.Load(), &control.Operation{}) }

// Tone returns the colour of the job's state.
func (j *job) Tone() tone {
	switch result := j.Result(); {
	case result == nil:
		return busy
	case result.Interrupted:
		return warn
	case result.Error != nil:
		return bad
	default:
		return toneOf(&result.Outcome)
	}
}

// isPlainSuccess reports whether the job has ended and needs no further attention.
func (j *job) isPlainSuccess() bool {
	result := j.Result()
	isSuccess := result != nil && !result.Interrupted && result.Error == nil
	return isSuccess && j.Operation().Warning == "" && j.Operation().Next == nil
}

// follow records the progress of an operation and returns its error.
func (j *job) follow(o control.Operation) error {
	j.bytes.Store(o.DoneBytes)
	j.operation.Store(&o)
	if o.Error != nil {
		return o.Error
	}
	return nil
}

// jobs holds the jobs of all sessions. It is safe for concurrent use.
type jobs struct {
	now     func() time.Time // the wall clock
	store   *state.Store
	log     *slog.Logger
	running sync.WaitGroup

	mu      sync.Mutex
	all     []*job
	stopped bool
	daemon  func() error // see watch
}

var (
	errJobCancelled = errors.New("it was cancelled")
	errStopping     = errors.New("the daemon is stopping")
)

// cancelledByUser reports whether the user cancelled the job that ctx belongs to.
func cancelledByUser(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errJobCancelled) }

type jobFunc func(context.Context, *job) (form.Outcome, error)

// run is runAs for a job that the user may cancel.
func (js *jobs) run(ctx context.Context, title string, work jobFunc) (form.Outcome, error) {
	return js.runAs(ctx, &job{Title: title, Cancellable: true}, work)
}

// runAs starts work as the job j. It returns the result if that is ready within jobWait, and otherwise
// an empty outcome.
func (js *jobs) runAs(ctx context.Context, j *job, work jobFunc) (form.Outcome, error) {
	own, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	j.ID = rand.Text()
	from := originOf(ctx)
	if !j.Resumes {
		j.Form = from.form
	}
	j.Started = js.now()
	j.cancel = cancel
	js.close(from.continues)
	ended := make(chan error, 1)
	err := js.start(j, func() {
		defer cancel(nil)
		js.record(j)
		out, err := work(own, j)
		if err == nil || !js.isStopping() {
			js.forget(j.ID)
		}
		for _, warning := range j.Operation().WarningList {
			out.Hints = append(out.Hints, warning.Intro("Warning: "+warning.Lead))
		}
		out.Hints = append(out.Hints, j.Operation().Next...)
		result := &jobResult{Outcome: out}
		if err != nil {
			result.Error = problem.AsError(cmp.Or(context.Cause(own), err))
		}
		j.result.Store(result)
		ended <- err
	})
	if err != nil {
		return form.Outcome{}, err
	}
	select {
	case err := <-ended:
		js.close(j.ID)
		return j.Result().Outcome, err
	case <-time.After(jobWait):
	case <-ctx.Done():
	}
	return form.Outcome{}, nil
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

// listForNewPage is like list for a page that the user opens. It closes the successes that an earlier page was loaded with.
func (js *jobs) listForNewPage() []*job {
	for _, j := range js.list() {
		if j.isPlainSuccess() && j.wasShown.Swap(true) {
			js.close(j.ID)
		}
	}
	return js.list()
}

// closeSuccesses makes room for the result of another action.
func (js *jobs) closeSuccesses() {
	for _, j := range js.list() {
		if j.isPlainSuccess() {
			js.close(j.ID)
		}
	}
}

// close forgets a job if it has ended.
func (js *jobs) close(id string) {
	isClosed := func(j *job) bool { return j.ID == id && j.Result() != nil }
	if slices.ContainsFunc(js.list(), func(j *job) bool { return isClosed(j) && j.Result().Interrupted }) {
		js.forget(id)
	}
	js.mu.Lock()
	defer js.mu.Unlock()
	js.all = slices.DeleteFunc(js.all, isClosed)
}

// isStopping reports whether the daemon is stopping, which may end an operation before stop is called.
func (js *jobs) isStopping() bool {
	js.mu.Lock()
	defer js.mu.Unlock()
	return js.stopped || js.daemon != nil && js.daemon() != nil
}

// watch gives js the function that returns an error once the daemon is stopping.
func (js *jobs) watch(daemon func() error) {
	js.mu.Lock()
	defer js.mu.Unlock()
	js.daemon = daemon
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
		if j.Result() == nil {
			j.cancel(errStopping)
		}
	}
	js.running.Wait()
}

func (s *Server) cancelJob(r *http.Request) (*form.Form, error) {
	return &form.Form{Title: "Cancel the job", Button: "Cancel job", Submit: func(context.Context) (form.Outcome, error) {
		s.jobs.cancel(param(r, "job"))
		return form.Outcome{}, nil
	}}, nil
}

func (s *Server) closeJob(r *http.Request) (*form.Form, error) {
	return &form.Form{Title: "Close the result", Button: "Close", Submit: func(context.Context) (form.Outcome, error) {
		s.jobs.close(param(r, "job"))
		return form.Outcome{}, nil
	}}, nil
}
