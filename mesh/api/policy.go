package api

import (
	"cmp"
	"context"
	"strings"

	"btrmesh/internal/parse"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/placement"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/plan"
	"btrmesh/state"
)

// Policies lists the policies of this appliance.
func (a *API) Policies(ctx context.Context, _ control.None) ([]control.Policy, error) {
	if _, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime); err != nil {
		return nil, err
	}
	return a.svc.Policies.List(ctx)
}

// Policy returns one policy.
func (a *API) Policy(ctx context.Context, req control.PolicyRequest) (control.Policy, error) {
	all, err := a.Policies(ctx, control.None{})
	if err != nil {
		return control.Policy{}, err
	}
	return control.Find("policy", req.Policy, all, func(p control.Policy) string { return p.Name })
}

func (a *API) resolveTargets(given []string) (targets []state.PolicyTarget, err error) {
	for _, to := range given {
		name, pool, _ := strings.Cut(to, ":")
		peer, err := a.resolvePeer(name)
		if err != nil {
			return nil, err
		}
		targets = append(targets, state.PolicyTarget{Appliance: peer.ID, Pool: pool})
	}
	return targets, nil
}

// AddPolicy adds a policy and creates its tasks.
func (a *API) AddPolicy(ctx context.Context, req control.SetPolicy) (control.PolicyChange, error) {
	targets, err := a.resolveTargets(req.To)
	if err != nil {
		return control.PolicyChange{}, err
	}
	return a.svc.Policies.Add(ctx, req, targets)
}

// EditPolicy changes, enables or disables a policy and its tasks.
func (a *API) EditPolicy(ctx context.Context, req control.SetPolicy) (control.PolicyChange, error) {
	targets, err := a.resolveTargets(req.To)
	if err != nil {
		return control.PolicyChange{}, err
	}
	return a.svc.Policies.Edit(ctx, req, targets)
}

// AddRecursive adds the policy that replicates a share with its nested subvolumes to one target.
func (a *API) AddRecursive(ctx context.Context, req control.AddTask) (control.PolicyChange, error) {
	if req.LocalOnly {
		return control.PolicyChange{}, control.Usage("--recursive needs a target.")
	}
	pool, share, err := a.FindShare(ctx, req.Share)
	if err != nil {
		return control.PolicyChange{}, err
	}
	to, targetPool, _ := strings.Cut(req.To, ":")
	patch := req.Patch()
	if req.NoVerify {
		patch.VerifyEverySeconds = new(int64)
	}
	return a.AddPolicy(ctx, control.SetPolicy{
		Name:   cmp.Or(req.Name, plan.TaskName(share.Name, to, func(string) bool { return false })),
		Shares: []string{placement.Literal(pool.Name + ":" + share.Name)},
		To:     []string{to + ":" + cmp.Or(req.Pool, targetPool)}, Set: patch, Dry: req.Dry,
	})
}

// RemovePolicy removes a policy. Its replicas stay.
func (a *API) RemovePolicy(ctx context.Context, req control.RemovePolicy) (control.PolicyChange, error) {
	return a.svc.Policies.Remove(ctx, req)
}

// Site returns the location of this appliance.
func (a *API) Site(context.Context, control.None) (control.Site, error) {
	me, err := state.Read(a.Store, (*state.Tx).Appliance)
	return control.Site{Site: me.Site}, err
}

// SetSite names the location of this appliance.
func (a *API) SetSite(_ context.Context, req control.Site) (control.Site, error) {
	const maxSiteBytes = 63
	req.Site = parse.Normalize(req.Site)
	if len(req.Site) > maxSiteBytes {
		return req, control.Usage("the name of a site has at most %d bytes.", maxSiteBytes)
	}
	return req, a.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.Site = req.Site })
	})
}

// Drain moves the copies of this appliance's shares away from another appliance.
func (a *API) Drain(ctx context.Context, req control.DrainAppliance) (control.Drain, error) {
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.Drain{}, err
	}
	return a.svc.Policies.Drain(ctx, peer, req)
}
