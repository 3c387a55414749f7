// Package storage manages the grants of local pools and the disks behind their names.
package storage

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"reflect"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me    certs.ID
	Name  func() string
	Store *state.Store
	Pools *pools.Set
	Runs  *runs.Set
	Peers *peers.Set
	Log   *slog.Logger

	Inventory *inventory.Service
}

// Service changes grants and adopts pools.
type Service struct {
	Deps
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// Grant renders a grant under which the given number of bytes are stored.
func (svc *Service) Grant(g state.Grant, used uint64) control.Grant {
	return control.Grant{
		Appliance: svc.Peers.NameOf(g.Peer), QuotaBytes: view.UnlessZero(g.QuotaBytes), UsedBytes: view.Bytes(used),
		Shares: g.Shares, GivenAt: g.Given, GuardPercent: g.GuardPercent, GuardOff: g.GuardOff,
		MinKeepSeconds: view.UnlessZero(uint64(g.MinKeep / time.Second)),
	}
}

// Allow grants an appliance write access to a local pool.
func (svc *Service) Allow(pool pools.View, peer state.Peer, req control.AllowPool) (control.GrantChange, error) {
	if req.QuotaBytes < 0 || req.MinKeepSeconds < 0 {
		return control.GrantChange{}, control.Usage("the quota and the minimum age cannot be negative.")
	}
	change := control.GrantChange{Pool: pool.Name}
	err := svc.Store.Change(req.DryRun, func(tx *state.Tx) error {
		g, existed, err := tx.Grant(peer.ID, pool.UUID)
		if err != nil {
			return err
		}
		g.Peer, g.Pool, g.PoolName, g.Given = peer.ID, pool.UUID, pool.Name, time.Now().UTC()
		before := g
		if err := applyLimits(&g, req); err != nil {
			return err
		}
		change.Unchanged = existed && reflect.DeepEqual(before, g)
		shown := svc.Grant(g, 0)
		shown.UsedBytes = nil
		change.Appliance, change.Grant = peer.Name, &shown
		return tx.PutGrant(g)
	})
	change.Plan = req.Would("let %s write into %s", change.Appliance, pool.Name)
	if err != nil || req.DryRun {
		return change, err
	}
	event.GrantGiven(change.Appliance, pool.Name, req.QuotaBytes).Publish(svc.Log)
	return change, nil
}

// Deny revokes a grant and immediately cancels the incoming runs that use it.
func (svc *Service) Deny(ctx context.Context, pool pools.View, peer state.Peer, req control.Dry) (control.GrantChange, error) {
	change := control.GrantChange{Pool: pool.Name}
	err := svc.Store.Change(req.DryRun, func(tx *state.Tx) error {
		g, had, err := tx.Grant(peer.ID, pool.UUID)
		change.Appliance, change.Unchanged = peer.Name, !had
		if err != nil || !had {
			return err
		}
		change.Withdrawn = new(svc.Grant(g, 0))
		change.Withdrawn.UsedBytes = nil
		return tx.DeleteGrant(peer.ID, pool.UUID)
	})
	if err != nil {
		return change, err
	}
	if !req.DryRun {
		change.StoppedRuns = int64(svc.Runs.CancelWhere(func(r state.Run) bool {
			return r.Side == state.Receive && r.Peer == peer.ID && r.Pool == pool.Name
		}, runs.ErrDenied))
	}
	replicas, err := svc.Inventory.Replicas(ctx)
	change.Replicas = int64(len(seq.Filter(replicas, func(r inventory.Replica) bool {
		return r.ID.Source == peer.ID && r.Pool.UUID == pool.UUID
	})))
	change.Plan = req.Would("no longer let %s write into %s", peer.Name, pool.Name)
	if !req.DryRun {
		event.GrantWithdrawn(peer.Name, pool.Name).Publish(svc.Log)
	}
	return change, err
}

// applyLimits changes the limits that req names and keeps the others.
func applyLimits(g *state.Grant, req control.AllowPool) error {
	for _, limit := range req.Clear {
		switch limit {
		case control.GrantQuota:
			g.QuotaBytes = 0
		case control.GrantShares:
			g.Shares = nil
		case control.GrantMinKeep:
			g.MinKeep = 0
		case control.GrantGuard:
			g.GuardPercent, g.GuardOff = 0, true
		default:
			return control.Usage("cannot clear %q: the limits are quota, shares, min_keep and guard.", limit)
		}
	}
	if req.MinKeepSeconds > int64(math.MaxInt64/time.Second) {
		return control.Usage("the minimum age must be under 292 years.")
	}
	if req.GuardPercent < 0 || req.GuardPercent > 100 {
		return control.Usage("the threshold of the guard must be between 1 and 100 percent.")
	}
	if req.GuardPercent > 0 {
		g.GuardPercent, g.GuardOff = req.GuardPercent, false
	}
	g.QuotaBytes = cmp.Or(uint64(req.QuotaBytes), g.QuotaBytes)
	g.MinKeep = cmp.Or(time.Duration(req.MinKeepSeconds)*time.Second, g.MinKeep)
	if len(req.Shares) > 0 {
		g.Shares = slices.Clone(req.Shares)
	}
	for _, share := range req.AddShares {
		if !g.Allows(share) {
			g.Shares = append(g.Shares, share)
		}
	}
	return nil
}
