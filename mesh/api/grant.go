package api

import (
	"context"

	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
)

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
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.GrantChange{}, err
	}
	return a.svc.Storage.Allow(pool, peer, req)
}

// DenyPool revokes a grant and immediately cancels the incoming runs that use it.
func (a *API) DenyPool(ctx context.Context, req control.DenyPool) (control.GrantChange, error) {
	pool, err := a.findPool(ctx, req.Pool)
	if err != nil {
		return control.GrantChange{}, err
	}
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.GrantChange{}, err
	}
	return a.svc.Storage.Deny(ctx, pool, peer, req.Dry)
}
