// Package pooladmin manages the grants of local pools and the disks behind their names.
package pooladmin

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"reflect"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/source"
	"btrmesh/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me    certs.ID
	Store *state.Store
	Pools *pools.Set
	Runs  *runs.Set
	Log   *slog.Logger
	Now   func() time.Time // the wall clock

	Inventory *inventory.Service
	Source    *source.Service
}

// Service changes grants and adopts pools.
type Service struct {
	Deps
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// Terms changes the limits of a grant. A nil field keeps its limit, and zero or an empty list removes it.
type Terms struct {
	QuotaBytes     *int64
	MinKeepSeconds *int64
	GuardPercent   *int64
	Shares         []string
	AddShares      []string // extends the list of allowed shares, if there is one
	Widen          bool     // Shares includes nested subvolumes even if it repeats a list with state.ScopeExact
}

// Allowed is the result of Allow.
type Allowed struct {
	Grant     state.Grant
	Unchanged bool
}

// Allow grants an appliance write access to a local pool. If the grant for all members applies to it, its
// own starts with the same limits.
func (svc *Service) Allow(pool pools.View, peer state.Peer, terms Terms, dry bool) (Allowed, error) {
	if err := terms.check(); err != nil {
		return Allowed{}, err
	}
	var result Allowed
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		g, applied, err := tx.GrantFor(peer.ID, pool.UUID)
		if err != nil {
			return err
		}
		existed := applied && !g.IsForAll()
		if !existed {
			if err := readmit(tx, pool.UUID, peer.ID); err != nil {
				return err
			}
		}
		g = g.For(peer.ID)
		g.Pool = pool.UUID
		g.PoolName = pool.Name
		g.Given = svc.Now()
		result.Grant = terms.apply(g)
		result.Unchanged = existed && reflect.DeepEqual(g, result.Grant)
		return tx.PutGrant(result.Grant)
	})
	if err != nil {
		return Allowed{}, err
	}
	if !dry {
		event.GrantGiven(peer.Name, pool.Name, int64(result.Grant.QuotaBytes)).Publish(svc.Log)
	}
	return result, nil
}

// Regrant stores the grant that an earlier installation gave to the appliance with the given name.
func (svc *Service) Regrant(pool pools.View, appliance string, g state.Grant) error {
	g.Pool = pool.UUID
	g.Given = svc.Now()
	if err := svc.Store.Update(func(tx *state.Tx) error { return tx.PutGrant(g) }); err != nil {
		return fmt.Errorf("store the grant for %s: %w", appliance, err)
	}
	event.GrantGiven(appliance, pool.Name, int64(g.QuotaBytes)).Publish(svc.Log)
	return nil
}

// Denied is the result of Deny.
type Denied struct {
	Withdrawn   *state.Grant // nil if there was no grant
	StoppedRuns int
	Replicas    int // of the appliance, which stay in the pool
}

// Deny revokes the grant of an appliance, excepts it from the grant for all members, and immediately cancels
// its incoming runs.
func (svc *Service) Deny(ctx context.Context, pool pools.View, peer state.Peer, dry bool) (Denied, error) {
	var result Denied
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		g, existed, err := tx.GrantFor(peer.ID, pool.UUID)
		if err != nil || !existed {
			return err
		}
		result.Withdrawn = new(g.For(peer.ID))
		if err := except(tx, pool.UUID, peer.ID); err != nil {
			return err
		}
		return tx.DeleteGrant(peer.ID, pool.UUID)
	})
	if err != nil {
		return Denied{}, err
	}
	if !dry {
		result.StoppedRuns = svc.Runs.CancelWhere(func(r state.Run) bool {
			return r.Side == state.Receive && r.Peer == peer.ID && r.Pool == pool.Name
		}, runs.ErrDenied)
		event.GrantWithdrawn(peer.Name, pool.Name).Publish(svc.Log)
	}
	replicas, err := svc.Inventory.List(ctx)
	if err != nil {
		return Denied{}, fmt.Errorf("list replicas: %w", err)
	}
	isOfPeer := func(r inventory.Replica) bool { return r.ID.Source == peer.ID && r.Pool.UUID == pool.UUID }
	result.Replicas = len(seq.Filter(replicas.Items, isOfPeer))
	return result, nil
}

func (t Terms) check() error {
	isOutside := func(value *int64, most int64) bool { return value != nil && (*value < 0 || *value > most) }
	switch {
	case isOutside(t.QuotaBytes, math.MaxInt64), isOutside(t.MinKeepSeconds, math.MaxInt64):
		return problem.Usage("the quota and the minimum age cannot be negative.")
	case isOutside(t.MinKeepSeconds, int64(math.MaxInt64/time.Second)):
		return problem.Usage("the minimum age must be under 292 years.")
	case isOutside(t.GuardPercent, 100):
		return problem.Usage("the threshold of the guard must be between 1 and 100 percent.")
	}
	return nil
}

// apply returns g with the limits that t names.
func (t Terms) apply(g state.Grant) state.Grant {
	if t.QuotaBytes != nil {
		g.QuotaBytes = uint64(*t.QuotaBytes)
	}
	if t.MinKeepSeconds != nil {
		g.MinKeep = time.Duration(*t.MinKeepSeconds) * time.Second
	}
	if t.GuardPercent != nil {
		g.GuardPercent = *t.GuardPercent
		g.GuardOff = *t.GuardPercent == 0
	}
	if t.Shares != nil && (t.Widen || !slices.Equal(t.Shares, g.Shares)) {
		g.Scope = state.ScopeNested
		g.Shares = append([]string(nil), t.Shares...)
	}
	for _, share := range t.AddShares {
		// A subvolume of a listed share is added too, because a list with state.ScopeExact does not include it.
		if len(g.Shares) > 0 && !slices.Contains(g.Shares, share) {
			g.Shares = append(slices.Clip(g.Shares), share)
		}
	}
	return g
}
