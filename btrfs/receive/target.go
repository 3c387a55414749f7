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
	turn  chan struct{} // held by who changes replicas/
	pace  pace          // of checkpoints

	running sync.Map // directories in incoming/ that somebody works in, by name
}

// NewTarget returns the Target of p, which stays the caller's to close, after
// the last call. Nothing is touched yet; call Sweep first.
func NewTarget(p *btrfs.Pool, log *slog.Logger) *Target {
	return &Target{
		pool: p, index: &Index{}, log: log.With("pool", p.Path()),
		turn: make(chan struct{}, 1), pace: pace{checkpointBytes, checkpointEvery},
	}
}

// take waits for the turn to change replicas/.
func (t *Target) take(ctx context.Context) error {
	select {
	case t.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t *Target) give() { <-t.turn }

// claim reserves a directory of incoming/; false if it is reserved.
func (t *Target) claim(name string) bool {
	_, reserved := t.running.LoadOrStore(name, true)
	return !reserved
}

func (t *Target) unclaim(name string) { t.running.Delete(name) }
