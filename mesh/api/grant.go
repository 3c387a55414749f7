package api

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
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
	terms, err := termsOf(req)
	if err != nil {
		return control.GrantChange{}, err
	}
	peer, err := a.grantee(req.Appliance, req.AllMembers)
	if err != nil {
		return control.GrantChange{}, err
	}
	var allowed pooladmin.Allowed
	if req.AllMembers {
		allowed, err = a.svc.Storage.AllowAll(pool, terms, nil, req.DryRun)
	} else {
		allowed, err = a.svc.Storage.Allow(pool, peer, terms, req.DryRun)
	}
	if err != nil {
		return control.GrantChange{}, err
	}
	return control.GrantChange{
		Pool: pool.Name, Appliance: peer.Name, Grant: new(a.svc.View.Grant(allowed.Grant, nil)), Unchanged: allowed.Unchanged,
		Plan: req.Would("let %s write into %s", peer.Name, pool.Name),
	}, nil
}

// grantee resolves the appliance of a grant. For all members, the result has only a name.
func (a *API) grantee(given string, allMembers bool) (state.Peer, error) {
	switch {
	case !allMembers:
		return a.otherPeer(given)
	case given != "":
		return state.Peer{}, problem.BadFlags("give either an appliance or --all-members.")
	}
	return state.Peer{Name: control.AllMembers}, nil
}

// addGrants shows the stored grants of a pool, and those that follow from a grant for all members.
func (a *API) addGrants(shown *control.Pool, stored []state.Grant, replicas []pools.Stock) error {
	withUsage := func(g state.Grant) control.Grant {
		return a.svc.View.Grant(g, apiview.Bytes(pools.UsedBy(replicas, g.Peer.String())))
	}
	i := slices.IndexFunc(stored, state.Grant.IsForAll)
	for _, g := range stored {
		if !g.IsForAll() {
			shown.ReceivesFrom = append(shown.ReceivesFrom, withUsage(g))
		}
	}
	if i < 0 {
		return nil
	}
	shown.AllMembers = new(a.svc.View.Grant(stored[i], nil))
	others := a.Peers.Others()
	return a.Store.View(func(tx *state.Tx) error {
		for _, m := range others {
			g, granted, err := tx.GrantFor(m.ID, stored[i].Pool)
			if err != nil {
				return fmt.Errorf("read the grant of %s: %w", m.Name, err)
			}
			if granted && g.IsForAll() {
				derived := withUsage(g.For(m.ID))
				derived.AllMembers = true
				shown.ReceivesFrom = append(shown.ReceivesFrom, derived)
			}
		}
		return nil
	})
}

// termsOf returns the limits that a request sets or clears.
func termsOf(req control.AllowPool) (pooladmin.Terms, error) {
	terms := pooladmin.Terms{AddShares: req.AddShares}
	for _, limit := range req.Clear {
		switch limit {
		case control.GrantQuota:
			terms.QuotaBytes = new(int64)
		case control.GrantShares:
			terms.Shares = []string{}
		case control.GrantMinKeep:
			terms.MinKeepSeconds = new(int64)
		case control.GrantGuard:
			terms.GuardPercent = new(int64)
		default:
			return pooladmin.Terms{}, problem.Usage("cannot clear %q: the limits are quota, shares, min_keep and guard.", limit)
		}
	}
	if req.QuotaBytes != 0 {
		terms.QuotaBytes = &req.QuotaBytes
	}
	if req.MinKeepSeconds != 0 {
		terms.MinKeepSeconds = &req.MinKeepSeconds
	}
	if req.GuardPercent != 0 {
		terms.GuardPercent = &req.GuardPercent
	}
	if len(req.Shares) > 0 {
		terms.Shares = req.Shares
		terms.Widen = true
	}
	return terms, nil
}

// DenyPool revokes a grant and immediately cancels the incoming runs that use it.
func (a *API) DenyPool(ctx context.Context, req control.DenyPool) (control.GrantChange, error) {
	pool, err := a.findPool(ctx, req.Pool)
	if err != nil {
		return control.GrantChange{}, err
	}
	peer, err := a.grantee(req.Appliance, req.AllMembers)
	if err != nil {
		return control.GrantChange{}, err
	}
	var denied pooladmin.Denied
	if req.AllMembers {
		denied, err = a.svc.Storage.DenyAll(ctx, pool, req.DryRun)
	} else {
		denied, err = a.svc.Storage.Deny(ctx, pool, peer, req.DryRun)
	}
	if err != nil {
		return control.GrantChange{}, err
	}
	change := control.GrantChange{
		Pool: pool.Name, Appliance: peer.Name, Unchanged: denied.Withdrawn == nil, StoppedRuns: int64(denied.StoppedRuns),
		Replicas: int64(denied.Replicas), Plan: req.Would("no longer let %s write into %s", peer.Name, pool.Name),
	}
	if denied.Withdrawn != nil {
		change.Withdrawn = new(a.svc.View.Grant(*denied.Withdrawn, nil))
	}
	return change, nil
}
