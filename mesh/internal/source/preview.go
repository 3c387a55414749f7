package source

import (
	"context"

	"btrmesh/mesh/internal/protocol"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// Preview tells what the first run of a task would do that is not there yet. It asks the
// target what it holds, and then goes no further: neither side records anything.
func (svc *Service) Preview(ctx context.Context, task state.Task) (first runs.Preview, err error) {
	task.Name = pools.DryTask
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s := &sending{svc: svc, group: newGroup(svc), task: task}
	rec := state.Run{Side: state.Send, State: state.Planned}
	rec.Task, rec.Number = task.Name, 1
	s.run = runs.New(svc.Store, svc.Log, rec, cancel)
	pool, leave, err := svc.Pools.Use(ctx, svc.Pools.Of(task.Pool, task.PoolName), cancel)
	if err != nil {
		return first, err
	}
	defer leave()
	s.pool = pool
	if err := s.locate(ctx); err != nil {
		return first, err
	}
	defer s.releaseAll(context.WithoutCancel(ctx))
	d, err := s.negotiate(ctx)
	if err != nil {
		return first, err
	}
	defer func() {
		cancel(runs.ErrCancelled)
		s.hangUp(ctx, runs.ErrCancelled)
	}()
	if s.snap, err = s.group.snapshot(ctx, s); err != nil {
		return first, err
	}
	first = runs.Preview{Kind: protocol.KindOf(d.Parent), Base: s.known(d.Parent).Name}
	if first.Bytes, err = s.estimate(ctx, d); err != nil {
		svc.Log.Info("first run not estimated", "share", task.Share, "err", err)
	}
	return first, nil
}

// releaseAll ends all holds of a task that is over, or of a dry run.
func (s *sending) releaseAll(ctx context.Context) {
	if _, err := s.pool.ReleaseAll(ctx, s.task.Name); err != nil { // those of a dry run go with the next start of the daemon
		s.svc.Log.Warn("snapshots not released", "task", s.task.Name, "err", err)
	}
}
