package target

import (
	"context"
	"errors"
	"fmt"

	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// SettlePool closes the runs received into a pool that were left open, by what
// is in it. It is called when the pool was mounted, before it is used.
func (svc *Service) SettlePool(ctx context.Context, pool *pools.Pool) {
	open, err := svc.OpenRuns(state.Receive, "")
	for _, rec := range open {
		if rec.Pool == pool.Name {
			r := runs.New(svc.Store, svc.Log, rec, nil)
			err = errors.Join(err, svc.settleReceive(ctx, pool, r, control.Errorf(control.CodeInterrupted, "the daemon was stopped in the middle of the run.")))
		}
	}
	if err != nil {
		svc.Log.Error("runs left open not settled", "pool", pool.Name, "err", err)
	}
}

// settleReceive closes one received run: being in replicas/ is the proof. If it
// is not there, why says why.
func (svc *Service) settleReceive(ctx context.Context, pool *pools.Pool, r *runs.Run, why *control.Error) error {
	rec := r.Record()
	if pool.ReadOnly() { // by a commit that failed: what is visible is gone at the next mount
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
