package pools

import (
	"cmp"
	"context"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/stall"
)

// reader is a user of a pool that gives up if the disk hangs. A writer cannot, because its call may still take effect.
type reader struct {
	direct *Pool
	run    func(work func()) error

	mu        sync.Mutex
	abandoned []stall.Call
	err       error // why it has given up
}

// forReading returns a copy of p whose listings follow the patience of ctx.
func (p *Pool) forReading(ctx context.Context, mount *stall.Mount) *Pool {
	r := &reader{direct: p}
	watched := *p
	r.run = func(work func()) error {
		if err := cmp.Or(watched.Abandoned(), mount.Check(ctx)); err != nil {
			return r.giveUp(err)
		}
		call := mount.Start(work)
		if err := call.Wait(ctx); err != nil {
			return r.giveUp(err, call)
		}
		return nil
	}
	watched.reader = r
	watched.Shares = watchedShares{p.Shares, &watched}
	watched.Snapshots = watchedSnapshots{p.Snapshots, &watched}
	watched.Replicas = watchedReplicas{p.Replicas, &watched}
	return &watched
}

func (r *reader) giveUp(err error, calls ...stall.Call) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.abandoned = append(r.abandoned, calls...)
	r.err = err
	return err
}

// awaitAbandoned returns once no call of r needs the pool to stay open.
func (r *reader) awaitAbandoned() {
	r.mu.Lock()
	calls := r.abandoned
	r.mu.Unlock()
	for _, call := range calls {
		<-call.Done
	}
}

// Abandoned returns an error if a listing has given up on the disk. Its errors then say nothing about the pool's content.
func (p *Pool) Abandoned() error {
	if p.reader == nil {
		return nil
	}
	p.reader.mu.Lock()
	defer p.reader.mu.Unlock()
	return p.reader.err
}

// direct returns p without the wrappers of forReading, which hide the optional methods.
func (p *Pool) direct() *Pool {
	if p.reader == nil {
		return p
	}
	return p.reader.direct
}

// Read calls read, which reads from the disk of p. If p comes from [Set.Look] and the disk hangs, Read fails while read
// is still running.
func Read[T any](p *Pool, read func() (T, error)) (none T, _ error) {
	if p.reader == nil {
		return read()
	}
	var result T
	var failure error
	if err := p.reader.run(func() { result, failure = read() }); err != nil {
		return none, err
	}
	return result, failure
}

// readPair is Read for two results.
func readPair[A, B any](p *Pool, read func() (A, B, error)) (A, B, error) {
	type pair struct {
		a A
		b B
	}
	both, err := Read(p, func() (pair, error) {
		a, b, err := read()
		return pair{a, b}, err
	})
	return both.a, both.b, err
}

// An embedded field cannot have the name of a method.
type (
	directShares    = Shares
	directSnapshots = Snapshots
	directReplicas  = Replicas
)

type watchedShares struct {
	directShares
	pool *Pool
}

func (w watchedShares) Shares(ctx context.Context) ([]btrfs.Share, error) {
	return Read(w.pool, func() ([]btrfs.Share, error) { return w.directShares.Shares(ctx) })
}

func (w watchedShares) Share(ctx context.Context, name string) (btrfs.Share, error) {
	return Read(w.pool, func() (btrfs.Share, error) { return w.directShares.Share(ctx, name) })
}

func (w watchedShares) Generation(ctx context.Context, share btrfs.Share) (uint64, error) {
	return Read(w.pool, func() (uint64, error) { return w.directShares.Generation(ctx, share) })
}

func (w watchedShares) Warnings(ctx context.Context, share btrfs.Share) ([]string, error) {
	return Read(w.pool, func() ([]string, error) { return w.directShares.Warnings(ctx, share) })
}

func (w watchedShares) Changed(ctx context.Context, share btrfs.Share, since btrfs.Snapshot, limit int) ([]btrfs.ChangedFile, int, error) {
	return readPair(w.pool, func() ([]btrfs.ChangedFile, int, error) { return w.directShares.Changed(ctx, share, since, limit) })
}

func (w watchedShares) Referenced() (map[uint64]int64, error) {
	return Read(w.pool, w.directShares.Referenced)
}

func (w watchedShares) Space() (btrfs.Space, error) {
	return Read(w.pool, w.directShares.Space)
}

func (w watchedShares) Health() (btrfs.Health, error) {
	return Read(w.pool, w.directShares.Health)
}

type watchedSnapshots struct {
	directSnapshots
	pool *Pool
}

func (w watchedSnapshots) Snapshots(ctx context.Context) ([]btrfs.Snapshot, error) {
	return Read(w.pool, func() ([]btrfs.Snapshot, error) { return w.directSnapshots.Snapshots(ctx) })
}

func (w watchedSnapshots) IsAsTaken(ctx context.Context, s btrfs.Snapshot) (bool, error) {
	return Read(w.pool, func() (bool, error) { return w.directSnapshots.IsAsTaken(ctx, s) })
}

type watchedReplicas struct {
	directReplicas
	pool *Pool
}

func (w watchedReplicas) Replicas(ctx context.Context) ([]receive.Replica, error) {
	return Read(w.pool, func() ([]receive.Replica, error) { return w.directReplicas.Replicas(ctx) })
}

func (w watchedReplicas) Bins(ctx context.Context, replica receive.Replica) ([]receive.Bin, error) {
	return Read(w.pool, func() ([]receive.Bin, error) { return w.directReplicas.Bins(ctx, replica) })
}

func (w watchedReplicas) Find(ctx context.Context, source, share string) (receive.Replica, bool, error) {
	return readPair(w.pool, func() (receive.Replica, bool, error) { return w.directReplicas.Find(ctx, source, share) })
}
