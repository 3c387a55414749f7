package source

import (
	"context"

	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// Preview returns what the first run of a task would send, before the task is stored. It asks
// the target what it holds. It writes nothing.
func (svc *Service) Preview(ctx context.Context, task state.Task) (first runs.Preview, err error) {
	task.Name = pools.DryTask
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s := &sending{svc: svc, task: task, dry: true}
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
	d, err := s.negotiate(ctx)
	if err != nil {
		return first, err
	}
	defer func() {
		cancel(runs.ErrCancelled)
		s.to.hangUp(ctx, runs.ErrCancelled)
	}()
	first = runs.Preview{Kind: contact.RunKind(d.Parent), Base: s.known(d.Parent).Name}
	if first.Bytes, err = pool.Estimate(ctx, s.share, s.known(d.Parent).UUID); err != nil {
		svc.Log.Info("first run not estimated", "share", task.Share, "err", err)
	}
	return first, nil
}
