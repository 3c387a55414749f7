package target

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Awaited returns the size of the runs that a pool has refused for lack of space, and that their sources
// still want to send. It does no I/O.
func (svc *Service) Awaited(pool string) (bytes uint64) {
	lacksSpace := func(route inventory.Route, s thinning.Shortage) bool { return route.Pool == pool && !s.IsOverQuota }
	return uint64(svc.shortages.Demand(svc.Inventory.Current, lacksSpace).Bytes)
}

func (r *receiving) route() inventory.Route {
	return inventory.Route{Source: r.in.Peer(), Target: r.svc.Me, Pool: r.offer.Pool, Key: inventory.ReplicaKey(r.offer.Share)}
}

// noteShortage remembers a run that lacked room.
func (r *receiving) noteShortage(no *wire.Refusal) {
	lacksRoom := no.Code == wire.NoSpace || no.Code == wire.QuotaExceeded
	if lacksRoom && r.room.Space.Total > 0 {
		refused := thinning.Shortage{Bytes: r.begin.EstimateBytes - r.from.Bytes, IsOverQuota: no.Code == wire.QuotaExceeded}
		r.svc.shortages.Note(r.route(), refused)
	}
}

// Forecast answers the question of a source about a pool that has refused its runs.
func (svc *Service) Forecast(ctx context.Context, source certs.ID, q thinning.Question) (thinning.Forecast, error) {
	demand := svc.shortages.Demand(svc.Inventory.Current, func(route inventory.Route, _ thinning.Shortage) bool {
		return route.Source == source && route.Pool == q.Pool
	})
	view, exists := svc.Pools.Named(q.Pool)
	if demand.Largest == "" || !exists {
		return thinning.Forecast{}, nil
	}
	pool, leave, err := svc.Pools.Writable(ctx, view.UUID, view.Name)
	if err != nil {
		return thinning.Forecast{}, err
	}
	defer leave()
	grant, err := svc.grantFor(source, pool)
	if err != nil {
		return thinning.Forecast{}, err
	}
	room, err := roomFor(ctx, pool, source, grant)
	if err != nil {
		return thinning.Forecast{}, err
	}
	need := demand.WithHeadroom()
	forecast, err := svc.placeOf(pool, source, grant).Forecast(ctx, q, demand, measureIn(ctx, pool, source, room, need))
	if err != nil {
		return thinning.Forecast{}, err
	}
	if size := pools.SizeFor(room.Space, need); size > room.Space.Total {
		forecast.DiskBytes = int64(size)
	}
	return forecast, nil
}

// grantFor returns the terms on which a source writes to a pool, or a refusal.
func (svc *Service) grantFor(source certs.ID, pool *pools.Pool) (state.Grant, error) {
	if source == svc.Me {
		return state.Grant{}, nil
	}
	return state.Read(svc.Store, func(tx *state.Tx) (state.Grant, error) {
		grant, isGranted, err := tx.GrantFor(source, pool.UUID)
		if err == nil && !isGranted {
			err = &wire.Refusal{Code: wire.NotGranted}
		}
		return grant, err
	})
}

func roomFor(ctx context.Context, pool *pools.Pool, source certs.ID, grant state.Grant) (pools.Room, error) {
	space, err := pool.Space()
	if err != nil {
		return pools.Room{}, fmt.Errorf("space of pool %s: %w", pool.Name, err)
	}
	replicas, err := pool.Stocks(ctx)
	if err != nil {
		return pools.Room{}, fmt.Errorf("replicas of pool %s: %w", pool.Name, err)
	}
	return pools.Room{Space: space, Quota: grant.QuotaBytes, Used: pools.UsedBy(replicas, source.String())}, nil
}

func (svc *Service) placeOf(pool *pools.Pool, source certs.ID, grant state.Grant) thinning.Place {
	return thinning.Place{
		Pool: pool, Catalog: svc.Catalog.In(pool), Guard: svc.Guard, Log: svc.Log,
		Holder: svc.Me, Source: source, MinAge: grant.MinKeep, Allows: grant.Allows,
	}
}

// measureIn returns the measurement of whether need bytes of a source fit into a pool.
func measureIn(ctx context.Context, pool *pools.Pool, source certs.ID, room pools.Room, need int64) thinning.Measure {
	return func(candidates [][]catalog.Entry) (thinning.Fits, error) {
		use, err := measureUse(ctx, pool, source, room, slices.Concat(candidates...))
		return func(deleted thinning.Selection) bool { return use.without(deleted).Refuse(need) == nil }, err
	}
}
