// Package backfill gives one copy of a share the history that another copy has.
//
// The source fetches each snapshot from the old holder as a restore does, and sends it to the new holder, which inserts
// it at its position. The holders never talk to each other, so neither needs a new right. The snapshots go newest first,
// each as an increment on its successor. The source therefore keeps only two of them, and the present state is safe before
// the history starts to move. The bins of deleted files follow in the same way.
//
// The lists of the two holders say what is left, so a job resumes after any interruption.
package backfill

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/replication/source"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// Deps are the dependencies of a Service.
type Deps struct {
	StreamVersion uint32 // newest send stream of this kernel
	Store         *state.Store
	Pools         *pools.Set
	Catalog       *catalog.Catalog
	Limits        *runs.Limits
	Contact       *contact.Service
	Holders       *places.Service
	Log           *slog.Logger
	Now           func() time.Time // the wall clock
	Zone          func() *time.Location
	// Offer opens a run with a target, which may be this appliance.
	Offer func(ctx context.Context, target certs.ID, o wire.Offer) (*stream.Outbound, wire.Have, source.Leave, error)
}

// Service carries out jobs. Only one goroutine may call Run; the other methods are safe for concurrent use.
type Service struct {
	Deps

	lastRun uint64 // see offer; it belongs to Run

	mu       sync.Mutex
	progress map[jobKey]Progress
	attempts map[jobKey]*attempts // their content belongs to Run
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{Deps: d, progress: map[jobKey]Progress{}, attempts: map[jobKey]*attempts{}}
}

// Job copies the history of one subvolume. Both copies must be of this appliance, and To must be as new as From.
type Job struct {
	From, To inventory.Copy
	Task     state.Task // that writes To
}

type jobKey struct{ from, to inventory.ReplicaID }

func (j Job) key() jobKey { return jobKey{j.From.ID, j.To.ID} }

// Progress is the state of an unfinished job. It is zero until the job has begun.
type Progress struct {
	Snapshots int   // that are left
	Bins      int   // likewise
	Err       error // why the last attempt stopped; nil while one makes progress
}

// attempts is what a job remembers from one attempt to the next.
type attempts struct {
	sent     map[btrfs.UUID]bool // snapshots and bins; the retention of the new holder may have deleted them since
	refused  map[btrfs.UUID]int  // by snapshot: the incremental streams that a kernel has failed to produce
	failures int                 // in a row
	next     time.Time           // by the monotonic clock
}

// The wait after a failure doubles from firstRetry up to maxRetry.
const (
	firstRetry = 10 * time.Second
	maxRetry   = 10 * time.Minute
)

// Errors in Progress.
var (
	ErrOldRelease = errors.New("the new holder cannot insert earlier snapshots")
	ErrPaused     = errors.New("the task may not send now")
)

// LeftOutError means that a job has copied everything except some snapshots.
type LeftOutError struct {
	Damaged  int // the old holder has no intact copy of them
	Unwanted int // the retention of the new copy is shorter, and would delete them
}

func (e *LeftOutError) Error() string {
	return fmt.Sprintf("%d snapshots are damaged, and %d would not be kept", e.Damaged, e.Unwanted)
}

// Run continues a job, unless that waits after a failure, and reports whether it is complete. Progress has the reason if not.
func (svc *Service) Run(ctx context.Context, job Job) (isComplete bool) {
	tried := svc.attemptsOf(job)
	if time.Now().Before(tried.next) {
		return false
	}
	err := svc.attempt(ctx, job, tried)
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if err == nil {
		delete(svc.progress, job.key())
		delete(svc.attempts, job.key())
		return true
	}
	progress := svc.progress[job.key()]
	progress.Err = err
	svc.progress[job.key()] = progress
	if !IsFailure(err) || ctx.Err() != nil {
		return false
	}
	svc.Log.Warn("history not moved", "task", job.Task.Name, "err", err)
	tried.next = time.Now().Add(min(firstRetry<<min(tried.failures, 10), maxRetry))
	tried.failures++
	return false
}

// IsFailure reports whether an error in Progress is a fault, rather than the result of settings or of known damage.
func IsFailure(err error) bool {
	return err != nil && !errors.Is(err, ErrPaused) && !errors.As(err, new(*LeftOutError))
}

// Progress returns the state of a job.
func (svc *Service) Progress(job Job) Progress {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.progress[job.key()]
}

func (svc *Service) setProgress(job Job, p Progress) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.progress[job.key()] = p
}

func (svc *Service) attemptsOf(job Job) *attempts {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if svc.attempts[job.key()] == nil {
		svc.attempts[job.key()] = &attempts{sent: map[btrfs.UUID]bool{}, refused: map[btrfs.UUID]int{}}
	}
	return svc.attempts[job.key()]
}
