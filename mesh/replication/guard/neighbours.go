package guard

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

// withoutMovedOnSource is withoutMoved for the other live shares that some task copies.
func (c comparison) withoutMovedOnSource(ctx context.Context, v verdict) verdict {
	var leaves []func()
	defer func() {
		for _, leave := range leaves {
			leave()
		}
	}()
	return c.withoutMoved(ctx, v, func() (found []neighbour, _ error) {
		tasks, err := state.Read(c.Inventory.Store, (*state.Tx).Tasks)
		if err != nil {
			return nil, err
		}
		isSeen := map[btrfs.UUID]bool{c.snap.Share: true}
		for _, t := range tasks {
			if isSeen[t.ShareUUID] || !t.Enabled || t.LocalOnly || !lifecycle.KindOf(t).OfShare() {
				continue
			}
			isSeen[t.ShareUUID] = true
			pool, leave, unavailable := c.Pools.Look(ctx, c.Pools.Of(t.Pool, t.PoolName))
			if unavailable != nil { // its tasks report that, as they do a share that is gone
				continue
			}
			leaves = append(leaves, leave)
			if _, gone := pool.ShareByUUID(ctx, t.ShareUUID); gone != nil {
				continue
			}
			history, err := c.Catalog.In(pool).TakenOf(ctx, t.ShareUUID)
			if err != nil {
				return nil, err
			}
			found = append(found, neighbour{pool: pool, state: t.ShareUUID, history: history, ignored: c.filtersOf(t.ShareUUID)})
		}
		return found, nil
	})
}

// neighbours lists the newest snapshots of the other replicas that the source has in the pool. A vault has none, because
// it could read only whole chunks.
func (r review) neighbours(ctx context.Context) func() ([]neighbour, error) {
	return func() (found []neighbour, _ error) {
		if model.IsVault(r.pool.Name) {
			return nil, nil
		}
		replicas, _ := r.pool.Replicas.Replicas(ctx) // one that cannot be read proves nothing
		for _, other := range replicas {
			if other.Source != r.replica.Source || other.Share == r.replica.Share {
				continue
			}
			entries, err := r.Catalog.In(r.pool).ReplicaEntries(other)
			if err != nil {
				return nil, err
			}
			if history := seq.Filter(entries, catalog.Entry.IsIntact); len(history) > 0 {
				found = append(found, neighbour{pool: r.pool, state: history[len(history)-1].Local, history: history})
			}
		}
		return found, nil
	}
}

// reviewMoves returns the smallest loss among the recent alarms of the replica that moved files could end, or 0. If
// hasArrivals is set, it first ends those that such files explain: a share's files may reach a place after their deletion has.
func (r review) reviewMoves(ctx context.Context, hasArrivals bool) (openLoss int64, _ error) {
	entries, err := r.Catalog.In(r.pool).ReplicaEntries(r.replica)
	if err != nil {
		return 0, err
	}
	for i, e := range entries {
		pin, _ := e.Pin(model.PinGuard)
		if !pin.Alarm || pin.Scrambled > 0 || r.Now().Sub(pin.CreatedAt).Abs() > baselineLife {
			continue
		}
		cause := slices.IndexFunc(entries, func(later catalog.Entry) bool { return later.Point().Reaches(pin.SeenAt) })
		if hasArrivals && cause > i {
			c := r.compare(entries[:cause], entries[cause])
			if c.hasMoved(ctx, newPin{e.Local, pin}, r.neighbours(ctx)) {
				pin.Alarm = false
				if err := c.store(verdict{updated: []newPin{{e.Local, pin}}}); err != nil {
					return 0, err
				}
				continue
			}
		}
		if openLoss == 0 || pin.Lost < openLoss {
			openLoss = pin.Lost
		}
	}
	return openLoss, nil
}

// withArrivals lists the replicas beside id, including itself, for which hasArrivals holds.
func (svc *Service) withArrivals(id inventory.ReplicaID) (found []inventory.ReplicaID) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for other := range svc.last {
		if isBeside(other, id) && svc.hasArrivals(other) {
			found = append(found, other)
		}
	}
	return found
}

// hasArrivals reports whether another replica has gained enough files to explain much of an alarm of id, since the last review of
// that began. The caller must hold svc.mu.
func (svc *Service) hasArrivals(id inventory.ReplicaID) bool {
	own := svc.last[id]
	if own.openLoss == 0 {
		return false
	}
	for other, last := range svc.last {
		if other != id && isBeside(other, id) && last.grown.at > own.began && 2*last.grown.files >= own.openLoss {
			return true
		}
	}
	return false
}

func isBeside(a, b inventory.ReplicaID) bool { return a.Source == b.Source && a.Pool == b.Pool }
