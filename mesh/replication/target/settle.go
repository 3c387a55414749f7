package target

import (
	"context"
	"errors"
	"fmt"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// SettlePool closes the unfinished runs into a pool according to its contents. It is called
// after the pool is mounted and before it is used.
func (svc *Service) SettlePool(ctx context.Context, pool *pools.Pool) {
	open, err := svc.Runs.Interrupted(svc.Store, state.Receive, "")
	for _, rec := range open {
		if rec.Pool == pool.Name {
			r := runs.New(svc.Store, svc.Log, rec, nil).WithClock(svc.Now)
			err = errors.Join(err, svc.settleReceive(ctx, pool, r,
				problem.Errorf(problem.CodeInterrupted, "the daemon was stopped in the middle of the run.")))
		}
	}
	if err != nil {
		svc.Log.Error("unfinished runs not resolved", "pool", pool.Name, "err", err)
	}
}

// settleReceive closes one run: as done if its snapshot is in the replica, and otherwise as
// failed with the reason why.
func (svc *Service) settleReceive(ctx context.Context, pool *pools.Pool, r *runs.Run, why *problem.Error) error {
	rec := r.Record()
	if pool.ReadOnly() { // after an aborted transaction, a visible snapshot may vanish at the next mount
		return fmt.Errorf("run %d of %s stays open until pool %s can be written to", rec.Number, rec.Task, pool.Name)
	}
	replica, _, err := pool.Find(ctx, rec.Peer.String(), rec.Share)
	if err != nil {
		return fmt.Errorf("look for run %d of %s: %w", rec.Number, rec.Task, err)
	}
	for _, s := range replica.Snapshots {
		if s.Snapshot == rec.SnapshotUUID && s.Run == rec.Number {
			return r.Become(state.Done, func(_ *state.Tx, rec *state.Run) error {
				rec.StreamBytes, rec.AppliedBytes = s.StreamBytes, s.StreamBytes
				return nil
			})
		}
	}
	return r.Become(state.Failed, func(_ *state.Tx, rec *state.Run) error {
		rec.Code, rec.Args = why.Code, why.Args
		return nil
	})
}
