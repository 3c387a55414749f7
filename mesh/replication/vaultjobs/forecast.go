package vaultjobs

import (
	"context"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/mesh/replication/vaultpool"
)

func (s *Session) route() inventory.Route {
	return inventory.Route{Source: s.svc.Me, Target: s.svc.Me, Pool: s.task.TargetPool, Key: inventory.ReplicaKey(s.task.Replica())}
}

// noteShortage remembers the size of an upload that did not fit, unless that is unknown.
func (s *Session) noteShortage(ctx context.Context, u vaultpool.Upload) {
	if s.isOfUnknownSize(u) {
		s.svc.shortages.Clear(s.route())
		return
	}
	bytes, err := s.sizeOf(ctx, u)
	if err != nil {
		s.svc.Log.Warn("run not estimated", "task", s.task.Name, "err", err)
		s.svc.shortages.Clear(s.route())
		return
	}
	s.svc.shortages.Note(s.route(), thinning.Shortage{Bytes: bytes})
}

// Forecast answers a question about a vault that has refused runs.
func (svc *Service) Forecast(ctx context.Context, q thinning.Question) (thinning.Forecast, error) {
	isSameVault := func(route inventory.Route, _ thinning.Shortage) bool { return route.Pool == q.Pool }
	demand := svc.shortages.Demand(svc.Inventory.Current, isSameVault)
	if demand.Largest == "" {
		return thinning.Forecast{}, nil
	}
	v, err := svc.Vaults.OfPool(q.Pool)
	if err != nil {
		return thinning.Forecast{}, err
	}
	defer v.Hold(ctx)()
	need := demand.WithHeadroom()
	obstacle, err := svc.obstacleIn(ctx, v)
	if err != nil {
		return thinning.Forecast{}, err
	}
	if obstacle != "" {
		return thinning.Forecast{Largest: demand.Largest, MissingBytes: need, Obstacle: obstacle}, nil
	}
	missing := need
	forecast, err := svc.placeOf(v).Forecast(ctx, q, demand, func(candidates [][]catalog.Entry) (thinning.Fits, error) {
		room, err := measureRoom(ctx, v, candidates)
		missing = max(need-room.Bytes, 0)
		return room.fits(need), err
	})
	forecast.MissingBytes = missing
	return forecast, err
}

// obstacleIn returns the reason against thinning a vault, whatever the run.
func (svc *Service) obstacleIn(ctx context.Context, v *vaultpool.Vault) (model.Unthinned, error) {
	if svc.Now().Sub(v.State().ThinnedInVainAt).Abs() < thinningPause {
		return model.ThinInVain, nil
	}
	freesLater, err := v.KeepsDeletedFiles(ctx)
	if err != nil || freesLater {
		return model.ThinFreesLater, err
	}
	return "", nil
}

func (svc *Service) placeOf(v *vaultpool.Vault) thinning.Place {
	pool := v.Pool()
	return thinning.Place{
		Pool: pool, Catalog: svc.Catalog.In(pool), Guard: svc.Guard, Log: svc.Log,
		Holder: svc.Me, Source: svc.Me, Allows: func(string) bool { return true },
	}
}
