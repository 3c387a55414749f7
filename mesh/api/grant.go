package api

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

func (a *API) grant(g state.Grant, used uint64) control.Grant {
	return control.Grant{
		Appliance: a.Peers.NameOf(g.Peer), QuotaBytes: view.UnlessZero(g.QuotaBytes), UsedBytes: view.Bytes(used),
		Shares: g.Shares, GivenAt: g.Given,
		MinKeepSeconds: view.UnlessZero(uint64(g.MinKeep / time.Second)),
	}
}

// GrantPool resolves and claims the local pool for a grant. The pool need not be mounted if
// another grant or a task already refers to it.
func (a *API) GrantPool(ctx context.Context, given string, dry bool) (pools.View, error) {
	v, err := a.findPool(ctx, given)
	if err != nil {
		return v, err
	}
	return a.Engine.Pools.Claim(ctx, v, dry)
}

// AllowPool grants an appliance write access to a local pool.
func (a *API) AllowPool(ctx context.Context, req control.AllowPool) (control.GrantChange, error) {
	pool, err := a.GrantPool(ctx, req.Pool, req.DryRun)
	if err != nil {
		return control.GrantChange{}, err
	}
	if req.QuotaBytes < 0 || req.MinKeepSeconds < 0 {
		return control.GrantChange{}, control.Usage("quota and keep cannot be negative.")
	}
	change := control.GrantChange{Pool: pool.Name}
	err = a.svc.Change(req.DryRun, func(tx *state.Tx) error {
		peer, err := a.otherPeer(tx, req.Appliance)
		if err != nil {
			return err
		}
		g, _, err := tx.Grant(peer.ID, pool.UUID)
		if err != nil {
			return err
		}
		g.Peer, g.Pool, g.PoolName, g.Given = peer.ID, pool.UUID, pool.Name, time.Now().UTC()
		if err := applyLimits(&g, req); err != nil {
			return err
		}
		shown := a.grant(g, 0)
		shown.UsedBytes = nil
		change.Appliance, change.Grant = peer.Name, &shown
		return tx.PutGrant(g)
	})
	change.Plan = req.Would("let %s write into %s", change.Appliance, pool.Name)
	if err != nil || req.DryRun {
		return change, err
	}
	event.GrantGiven(change.Appliance, pool.Name, req.QuotaBytes).Publish(a.Log)
	return change, nil
}

// DenyPool revokes a grant and immediately cancels the incoming runs that use it.
func (a *API) DenyPool(ctx context.Context, req control.DenyPool) (control.GrantChange, error) {
	pool, err := a.findPool(ctx, req.Pool)
	if err != nil {
		return control.GrantChange{}, err
	}
	change := control.GrantChange{Pool: pool.Name}
	var peer state.Peer
	err = a.svc.Change(req.DryRun, func(tx *state.Tx) error {
		if peer, err = a.otherPeer(tx, req.Appliance); err != nil {
			return err
		}
		g, had, err := tx.Grant(peer.ID, pool.UUID)
		change.Appliance, change.Unchanged = peer.Name, !had
		if err != nil || !had {
			return err
		}
		change.Withdrawn = new(a.grant(g, 0))
		change.Withdrawn.UsedBytes = nil
		return tx.DeleteGrant(peer.ID, pool.UUID)
	})
	if err != nil {
		return change, err
	}
	if !req.DryRun {
		change.StoppedRuns = int64(a.Runs.CancelWhere(func(r state.Run) bool {
			return r.Side == state.Receive && r.Peer == peer.ID && r.Pool == pool.Name
		}, runs.ErrDenied))
	}
	replicas, err := a.svc.Inventory.Replicas(ctx)
	change.Replicas = int64(len(seq.Filter(replicas, func(r inventory.Replica) bool {
		return r.ID.Source == peer.ID && r.Pool.UUID == pool.UUID
	})))
	change.Plan = req.Would("no longer let %s write into %s", peer.Name, pool.Name)
	if !req.DryRun {
		event.GrantWithdrawn(peer.Name, pool.Name).Publish(a.Log)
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
		default:
			return control.Usage("cannot clear %q: the limits are quota, shares and min_keep.", limit)
		}
	}
	if req.MinKeepSeconds > int64(math.MaxInt64/time.Second) {
		return control.Usage("the minimum age must be under 292 years.")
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
