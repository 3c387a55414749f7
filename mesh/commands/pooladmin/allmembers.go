package pooladmin

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// allMembers takes the place of a name in events.
const allMembers = "all members"

// AllowAll grants present and future members write access to a local pool. It adds denied to the members that
// the grant leaves out.
func (svc *Service) AllowAll(pool pools.View, terms Terms, denied []certs.ID, dry bool) (Allowed, error) {
	if err := terms.check(); err != nil {
		return Allowed{}, err
	}
	var result Allowed
	var before *state.Grant
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		g, existed, err := tx.Grant(state.AllMembers(), pool.UUID)
		if err != nil {
			return err
		}
		if existed {
			before = new(g)
		}
		g.Peer = state.AllMembers()
		g.Pool = pool.UUID
		g.PoolName = pool.Name
		g.Given = svc.Now()
		result.Grant = withExceptions(terms.apply(g), denied...)
		result.Unchanged = existed && reflect.DeepEqual(g, result.Grant)
		return tx.PutGrant(result.Grant)
	})
	if err != nil {
		return Allowed{}, err
	}
	if dry {
		return result, nil
	}
	event.GrantGiven(allMembers, pool.Name, int64(result.Grant.QuotaBytes)).Publish(svc.Log)
	if before != nil {
		if _, err := svc.cancelRevoked(pool, *before); err != nil {
			return Allowed{}, err
		}
	}
	return result, nil
}

// DenyAll revokes the grant for all members, and cancels the incoming runs that use it. Grants to single members stay.
func (svc *Service) DenyAll(ctx context.Context, pool pools.View, dry bool) (Denied, error) {
	replicas, err := svc.Inventory.List(ctx)
	if err != nil {
		return Denied{}, fmt.Errorf("list replicas: %w", err)
	}
	inPool := seq.Filter(replicas.Items, func(r inventory.Replica) bool { return r.Pool.UUID == pool.UUID })
	var result Denied
	err = svc.Store.Change(dry, func(tx *state.Tx) error {
		g, existed, err := tx.Grant(state.AllMembers(), pool.UUID)
		if err != nil || !existed {
			return err
		}
		result.Withdrawn = &g
		for _, r := range inPool {
			used, granted, err := tx.GrantFor(r.ID.Source, pool.UUID)
			if err != nil {
				return err
			}
			if granted && used.IsForAll() {
				result.Replicas++
			}
		}
		return tx.DeleteGrant(state.AllMembers(), pool.UUID)
	})
	if err != nil {
		return Denied{}, err
	}
	if dry || result.Withdrawn == nil {
		return result, nil
	}
	event.GrantWithdrawn(allMembers, pool.Name).Publish(svc.Log)
	result.StoppedRuns, err = svc.cancelRevoked(pool, *result.Withdrawn)
	return result, err
}

// cancelRevoked cancels and counts the incoming runs that an earlier grant for all members allowed, and no grant allows now.
func (svc *Service) cancelRevoked(pool pools.View, earlier state.Grant) (int, error) {
	isIncoming := func(r state.Run) bool { return r.Side == state.Receive && r.Pool == pool.Name && r.Peer != svc.Me }
	revoked := map[certs.ID]bool{}
	err := svc.Store.View(func(tx *state.Tx) error {
		for _, run := range svc.Runs.All() {
			r := run.Stored()
			if !isIncoming(r) || slices.Contains(earlier.Except, r.Peer) {
				continue
			}
			_, granted, err := tx.GrantFor(r.Peer, pool.UUID)
			if err != nil {
				return err
			}
			revoked[r.Peer] = !granted
		}
		return nil
	})
	if err != nil {
		return 0, fmt.Errorf("read grants: %w", err)
	}
	return svc.Runs.CancelWhere(func(r state.Run) bool { return isIncoming(r) && revoked[r.Peer] }, runs.ErrDenied), nil
}

func withExceptions(g state.Grant, peers ...certs.ID) state.Grant {
	for _, peer := range peers {
		if !slices.Contains(g.Except, peer) {
			g.Except = append(slices.Clip(g.Except), peer)
		}
	}
	return g
}

// except leaves a peer out of the grant for all members, if the pool has one.
func except(tx *state.Tx, pool btrfs.UUID, peer certs.ID) error {
	g, exists, err := tx.Grant(state.AllMembers(), pool)
	if err != nil || !exists {
		return err
	}
	return tx.PutGrant(withExceptions(g, peer))
}

// readmit undoes except.
func readmit(tx *state.Tx, pool btrfs.UUID, peer certs.ID) error {
	g, _, err := tx.Grant(state.AllMembers(), pool)
	if err != nil || !slices.Contains(g.Except, peer) {
		return err
	}
	g.Except = seq.Filter(g.Except, func(other certs.ID) bool { return other != peer })
	return tx.PutGrant(g)
}
