package receive

import (
	"context"
	"log/slog"
	"sync"

	"btrmesh/btrfs"
)

// Target is the replica tree of one pool. It is safe for concurrent use: several
// runs apply at once, and commit one after the other. The zero value is not
// valid.
type Target struct {
	pool  *btrfs.Pool
	index *Index
	log   *slog.Logger
	sem   chan struct{} // semaphore that serializes changes to replicas/
	pace  pace          // checkpoint frequency

	running sync.Map // names of the staging directories in use
}

// NewTarget returns a Target for p without accessing the disk. Call Sweep before receiving.
// The caller must close p after the last use of the Target.
func NewTarget(p *btrfs.Pool, log *slog.Logger) *Target {
	return &Target{
		pool: p, index: &Index{}, log: log.With("pool", p.Path()),
		sem: make(chan struct{}, 1), pace: pace{bytes: checkpointBytes, every: checkpointEvery},
	}
}

// lock acquires exclusive access to replicas/, or fails when ctx is done.
func (t *Target) lock(ctx context.Context) error {
	select {
	case t.sem <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t *Target) unlock() { <-t.sem }

// claim reserves a staging directory. It returns false if the directory is already reserved.
func (t *Target) claim(name string) bool {
	_, reserved := t.running.LoadOrStore(name, true)
	return !reserved
}

func (t *Target) unclaim(name string) { t.running.Delete(name) }
