package api

import (
	"context"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
)

// ForgetPool stops waiting for a disk that will not return.
func (a *API) ForgetPool(ctx context.Context, req control.ForgetPool) (control.ForgottenPool, error) {
	place := a.poolPlace(req.Pool)
	g, err := a.svc.Policies.ForgetPool(ctx, place, req.Lost, req.DryRun)
	if err != nil {
		return control.ForgottenPool{}, err
	}
	done := control.ForgottenPool{Pool: req.Pool, Unchanged: g.IsZero(), GivenUp: a.givenUp(g)}
	hasShares := false
	for _, t := range g.Archived {
		done.Archived = append(done.Archived, t.Name)
		done.Shares = append(done.Shares, t.Share)
		hasShares = hasShares || (place.Appliance == a.Me && t.PoolName == place.Pool)
	}
	slices.Sort(done.Shares)
	done.Shares = slices.Compact(done.Shares)
	isConfigured := slices.ContainsFunc(a.Engine.Pools.Want, func(at pools.Place) bool { return at.Name == place.Pool })
	if isConfigured && place.Appliance == a.Me && g.WasAwaited {
		done.Warning = "the daemon's configuration still names pool " + place.Pool
	}
	if !req.DryRun || done.Unchanged {
		return done, nil
	}
	done.Plan = req.Would("forget pool %s, and archive %s", req.Pool, quantity.Count(int64(len(g.Archived)), "task"))
	if hasShares {
		done.Plan.Facts = []control.Fact{
			{Name: "shares", Text: btrfs.Some(done.Shares)},
			{Name: "copies", Text: "they stay where they are, but recover restores these shares only if you name them"},
		}
	}
	addGivenUp(done.Plan, done.GivenUp)
	return done, nil
}

// poolPlace reads POOL or APPLIANCE:POOL. The name of a local pool may itself have a colon.
func (a *API) poolPlace(given string) state.PolicyTarget {
	_, isLocal := a.Engine.Pools.Named(given)
	if appliance, pool, found := strings.Cut(given, ":"); found && !isLocal {
		if holder, err := a.resolvePeer(appliance); err == nil {
			return state.PolicyTarget{Appliance: holder.ID, Pool: pool}
		}
	}
	return state.PolicyTarget{Appliance: a.Me, Pool: given}
}

// removeVault removes a known vault. If it is lost, it first ends the policies and tasks that would prevent that.
func (a *API) removeVault(ctx context.Context, req control.RemoveVault) (*control.GivenUp, error) {
	if !req.Lost {
		return nil, a.svc.VaultJobs.Remove(ctx, req.Vault, req.DryRun)
	}
	givenUp, err := a.giveUpVault(ctx, req)
	if err != nil || req.DryRun {
		return givenUp, err
	}
	return givenUp, a.svc.VaultJobs.Remove(ctx, req.Vault, false)
}

func (a *API) giveUpVault(ctx context.Context, req control.RemoveVault) (*control.GivenUp, error) {
	g, err := a.svc.Policies.GiveUp(ctx, state.PolicyTarget{Appliance: a.Me, Pool: model.VaultPool(req.Vault)}, req.DryRun)
	return a.givenUp(g), err
}

// forgetUnknownVault gives up a vault that this appliance has never had, and that a recovery has left in its settings.
func (a *API) forgetUnknownVault(ctx context.Context, req control.RemoveVault) (control.VaultChange, error) {
	givenUp, err := a.giveUpVault(ctx, req)
	if err != nil {
		return control.VaultChange{}, err
	}
	if givenUp == nil {
		return control.VaultChange{}, fail.VaultNotFound(req.Vault)
	}
	plan := req.Would("stop waiting for vault %s", req.Vault)
	addGivenUp(plan, givenUp)
	return control.VaultChange{Vault: control.Vault{Name: req.Vault}, GivenUp: givenUp, Plan: plan}, nil
}

// addGivenUp adds the effects of giving up a place to a plan, which may be nil.
func addGivenUp(plan *control.Plan, g *control.GivenUp) {
	if plan != nil {
		plan.Facts = append(plan.Facts, say.GivingUp(g)...)
	}
}

// forgetAppliance removes an appliance unless that has happened, and ends everything that waits for it.
func (a *API) forgetAppliance(ctx context.Context, req control.RemoveAppliance) (control.MemberChange, error) {
	p, err := a.otherPeer(req.Appliance)
	gone, id, isRemoved := a.resolveRemoved(req.Appliance)
	isRemoved = isRemoved && (err != nil || p.Name != req.Appliance) // its name may be the start of a member's
	if isRemoved {
		p = state.Peer{ID: id, Name: gone.Name}
	} else if err != nil {
		return control.MemberChange{}, err
	}
	change := control.MemberChange{Appliance: p.Name, ID: p.ID.String(), Plan: req.Would("stop waiting for %s and its shares", p.Name)}
	if !isRemoved {
		if change, err = a.removeAppliance(p, req); err != nil {
			return control.MemberChange{}, err
		}
	}
	g, err := a.svc.Policies.GiveUp(ctx, state.PolicyTarget{Appliance: p.ID}, req.DryRun)
	if err != nil {
		return control.MemberChange{}, err
	}
	change.GivenUp = a.givenUp(g)
	if !req.DryRun {
		return change, a.svc.Warnings.SetForgotten(p.ID, true)
	}
	change.Plan.Facts = append(say.GivingUp(change.GivenUp),
		control.Fact{Name: "its shares", Text: "their copies stay, but status no longer reports them as lost"})
	return change, nil
}

// givenUp returns nil if nothing waited for the place.
func (a *API) givenUp(g policy.GivenUp) *control.GivenUp {
	if g.IsZero() {
		return nil
	}
	shown := &control.GivenUp{Uncopied: g.Uncopied}
	for _, t := range g.Archived {
		shown.Archived = append(shown.Archived, t.Name)
	}
	for _, p := range g.Edited {
		shown.EditedPolicies = append(shown.EditedPolicies, p.Name)
	}
	for _, p := range g.Removed {
		shown.RemovedPolicies = append(shown.RemovedPolicies, p.Name)
	}
	for _, grant := range g.Grants {
		shown.Denied = append(shown.Denied, a.svc.Policies.GranteeOf(grant))
	}
	return shown
}
