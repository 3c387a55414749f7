package target

import (
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
)

// expiryInterval is the time between two searches for expired checkpoints.
const expiryInterval = time.Hour

// ForgetSource makes ExpireUnfinished delete the checkpoints of an appliance that has left the mesh. It does not block.
func (svc *Service) ForgetSource(id certs.ID) {
	svc.leftSources.Store(id, true)
	select {
	case svc.sourceLeft <- struct{}{}:
	default:
	}
}

// ExpireUnfinished deletes the checkpoints that no run will resume, until ctx is done.
func (svc *Service) ExpireUnfinished(ctx context.Context) error {
	tick := time.NewTicker(expiryInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-svc.sourceLeft:
		}
		left := svc.takeLeftSources(ctx)
		isAbandoned := func(u receive.Unfinished) bool {
			return svc.Now().After(u.Expires()) || slices.Contains(left, u.Source)
		}
		for _, v := range seq.Filter(svc.Pools.List(), pools.View.IsOpen) {
			if err := svc.discardUnfinished(ctx, v, isAbandoned); err != nil && ctx.Err() == nil {
				svc.Log.Warn("unfinished copies not deleted", "pool", v.Name, "err", err)
			}
		}
	}
}

// takeLeftSources returns the appliances that were passed to ForgetSource, once their runs have ended.
func (svc *Service) takeLeftSources(ctx context.Context) (sources []string) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for key := range svc.leftSources.Range {
		id, _ := key.(certs.ID)
		svc.leftSources.Delete(id)
		err := operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
			return !slices.ContainsFunc(svc.Runs.All(), func(r *runs.Run) bool { return r.Stored().Peer == id }), nil
		})
		if err != nil { // its checkpoint expires later
			svc.Log.Debug("a run of a removed appliance has not ended", "peer", id.Short(), "err", err)
		}
		sources = append(sources, id.String())
	}
	return sources
}

// discardUnfinished opens a pool for writing only if it has something to delete.
func (svc *Service) discardUnfinished(ctx context.Context, v pools.View, isAbandoned func(receive.Unfinished) bool) error {
	if !v.Usable(true) || v.There.Owner != svc.Pools.Me {
		return nil
	}
	reading, leaveReading, err := svc.Pools.Look(ctx, v)
	if err != nil {
		return err
	}
	all, err := reading.ListUnfinished(ctx)
	leaveReading()
	abandoned := seq.Filter(all, isAbandoned)
	if err != nil || len(abandoned) == 0 {
		return err
	}
	pool, leave, err := svc.Pools.Writable(ctx, v.UUID, v.Name)
	if err != nil {
		return err
	}
	defer leave()
	var failures []error
	for _, u := range abandoned {
		svc.Log.Info("deleting an unfinished copy", "pool", v.Name, "source", u.Source, "interrupted", u.Made)
		failures = append(failures, pool.DiscardUnfinished(ctx, u))
	}
	return errors.Join(failures...)
}
