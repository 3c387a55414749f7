package repo

import (
	"context"
	"errors"
	"sync"

	"btrmesh/internal/throttle"
	"btrmesh/vault/format"
)

// Read runs work under a shared lock. It goes without a lock file if the storage takes none.
// It returns a *LockedError while another program holds an exclusive lock, and waits for our own Prune and Repair.
// work must not start a Prune or Repair, nor keep the Reader.
func (r *Repository) Read(ctx context.Context, work func(context.Context, *Reader) error) error {
	return r.session(ctx, reading, work)
}

// Write is like Read, but needs the lock file. If the lock is lost, it cancels work and returns ErrLockLost.
// If work succeeds, Write stores all saved blobs. Otherwise it still tries to index the packs that it has uploaded.
func (r *Repository) Write(ctx context.Context, work func(context.Context, *Writer) error) error {
	return r.session(ctx, writing, func(ctx context.Context, s *Reader) error {
		if err := r.growReserve(ctx); err != nil {
			return err
		}
		return newWriter(s).run(ctx, work)
	})
}

func (r *Repository) session(ctx context.Context, purpose access, work func(context.Context, *Reader) error) (err error) {
	ctx = throttle.With(ctx, r.options.Limit)
	if err := r.gate.enter(ctx, purpose.isExclusive()); err != nil {
		return err
	}
	defer r.gate.leave()
	joined, err := r.joinRound(ctx, purpose)
	if err != nil {
		return err
	}
	defer func() { r.leaveRound(ctx, joined, err != nil) }()

	return r.locker.keepDuring(ctx, joined.lease, func(ctx context.Context) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		s := &Reader{repo: r, codec: format.NewCodec(r.key), round: joined, cancel: cancel, done: ctx.Done()}
		s.rebuildIndex = func(damaged *view) error { return r.index.rebuild(ctx, s.codec, damaged) }
		if purpose == reading {
			s.strays = sync.OnceValues(func() (*view, error) { return s.loadStrays(ctx) })
		}
		err := work(ctx, s)
		if failure := s.failure(); failure != nil && !errors.Is(err, failure) {
			return failure
		}
		return err
	})
}

// fail ends the session with err, whatever its work returns.
func (s *Reader) fail(err error) {
	s.failed.CompareAndSwap(nil, &err)
	s.cancel(err)
}

func (s *Reader) failure() error {
	if err := s.failed.Load(); err != nil {
		return *err
	}
	return nil
}

// withView runs work on the current index. If the cache turns out to be damaged, it rebuilds it and starts again.
func (s *Reader) withView(work func(*view) error) error {
	v := s.repo.index.acquire()
	defer v.release()
	if err := work(v); !errors.Is(err, errCacheDamaged) {
		return err
	}
	if err := s.rebuildIndex(v); err != nil {
		s.fail(err)
		return err
	}
	rebuilt := s.repo.index.acquire()
	defer rebuilt.release()
	return work(rebuilt)
}
