package source

import (
	"context"

	"btrmesh/mesh/internal/protocol"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// Preview returns what the first run of a task would send, before the task is stored. It asks
// the target what it holds. Neither side records a run.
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

// releaseAll releases all snapshots of a finished restore task or a dry run.
func (s *sending) releaseAll(ctx context.Context) {
	if _, err := s.pool.ReleaseAll(ctx, s.task.Name); err != nil { // the next start sweeps those of a dry run
		s.svc.Log.Warn("snapshots not released", "task", s.task.Name, "err", err)
	}
}
