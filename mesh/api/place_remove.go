package api

import (
	"context"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
)

// placeRemoval is what the removal of a place ends and leaves behind, whatever its kind.
type placeRemoval struct {
	ended   policy.GivenUp
	shown   *control.GivenUp // nil if nothing waited for the place
	history *control.HistoryChange
}

// removePlaces reads what only some places have, and then calls end, which ends their tasks, policies and grants.
func (a *API) removePlaces(ctx context.Context, places []state.PolicyTarget, end func() (policy.GivenUp, error)) (placeRemoval, error) {
	account, err := a.svc.Snapshots.LeavingPlaces(ctx, places...)
	if err != nil {
		return placeRemoval{}, err
	}
	others := a.otherSources(places)
	g, err := end()
	if err != nil {
		return placeRemoval{}, err
	}
	return placeRemoval{ended: g, shown: a.givenUp(g, others), history: a.svc.View.History(account)}, nil
}

// addRemoval adds the effects of a removal to a plan, which may be nil.
func (a *API) addRemoval(plan *control.Plan, r placeRemoval) {
	if plan != nil {
		plan.Facts = slices.Concat(plan.Facts, say.GivingUp(r.shown), a.style().PlaceHistory(r.history))
	}
}

// otherSources names the members that stay, and whose tasks send to some places.
func (a *API) otherSources(places []state.PolicyTarget) (names []string) {
	for _, t := range a.svc.View.Inventory.Current().Tasks() {
		source := t.Share.Appliance
		sendsThere := slices.Contains(places, state.PolicyTarget{Appliance: t.Target}) ||
			slices.Contains(places, state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool})
		stays := a.Members.Has(source) && !slices.Contains(places, state.PolicyTarget{Appliance: source})
		if sendsThere && stays && source != a.Me && t.Phase.Runs() {
			names = append(names, a.Peers.NameOf(source))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// givenUp returns nil if nothing waited for the place.
func (a *API) givenUp(g policy.GivenUp, otherSources []string) *control.GivenUp {
	if g.IsZero() && len(otherSources) == 0 {
		return nil
	}
	shown := &control.GivenUp{Uncopied: g.Uncopied, Placed: a.showPlaced(g.Placed), OtherSources: otherSources}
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
	slices.Sort(shown.Denied)
	shown.Denied = slices.Compact(shown.Denied)
	return shown
}

// ForgetPool removes a btrfs disk as a place, and stops waiting for one that will not return.
func (a *API) ForgetPool(ctx context.Context, req control.ForgetPool) (control.ForgottenPool, error) {
	place := a.poolPlace(req.Pool)
	removal, err := a.removePlaces(ctx, []state.PolicyTarget{place}, func() (policy.GivenUp, error) {
		return a.svc.Policies.ForgetPool(ctx, place, req.DryRun)
	})
	if err != nil {
		return control.ForgottenPool{}, err
	}
	g := removal.ended
	if g.IsZero() {
		return control.ForgottenPool{Pool: req.Pool, Unchanged: true}, nil
	}
	done := control.ForgottenPool{Pool: req.Pool, GivenUp: removal.shown, History: removal.history}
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
	done.Plan = req.Would("forget pool %s, and archive %s", req.Pool, quantity.Count(int64(len(g.Archived)), "task"))
	if req.DryRun && hasShares {
		done.Plan.Facts = []control.Fact{
			{Name: "shares", Text: phrase.Of(btrfs.Some(done.Shares))},
			{Name: "copies", Text: "they stay where they are, but recover restores these shares only if you name them"},
		}
	}
	a.addRemoval(done.Plan, removal)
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

// RemoveVault removes a vault as a place, and makes this appliance forget its key. It also accepts a vault that only the
// tasks and policies know, as after a recovery.
func (a *API) RemoveVault(ctx context.Context, req control.RemoveVault) (control.VaultChange, error) {
	all, err := a.Vaults(ctx, control.None{})
	if err != nil {
		return control.VaultChange{}, err
	}
	places := []state.PolicyTarget{{Appliance: a.Me, Pool: model.VaultPool(req.Vault)}}
	removal, err := a.removePlaces(ctx, places, func() (policy.GivenUp, error) {
		return a.svc.Policies.GiveUp(ctx, places, false, req.DryRun)
	})
	if err != nil {
		return control.VaultChange{}, err
	}
	i := slices.IndexFunc(all, func(v control.Vault) bool { return v.Name == req.Vault })
	if i < 0 {
		return a.forgetUnknownVault(ctx, req, removal)
	}
	change := control.VaultChange{
		Vault: all[i], Known: true, GivenUp: removal.shown, History: removal.history,
		Warnings: []phrase.Text{"afterwards, only the recovery sheet opens it"},
		Plan:     req.Would("forget vault %s and its recovery key; its files stay", req.Vault),
	}
	if !change.Vault.Confirmed {
		change.Warnings = append(change.Warnings, "its key has not been confirmed, so you may not have that sheet")
	}
	a.addRemoval(change.Plan, removal)
	if req.DryRun {
		return change, nil
	}
	return change, a.closeVault(ctx, req.Vault)
}

// closeVault forgets a vault that no task writes. It stops a check or a prune that does not end soon.
func (a *API) closeVault(ctx context.Context, name string) error {
	err := a.svc.VaultJobs.Remove(ctx, name)
	if err == nil || problem.AsError(err).Code != problem.CodeOperationRunning {
		return err
	}
	ignore := func(control.Operation) error { return nil }
	if a.CheckVault(ctx, control.CheckVault{Vault: name, Cancel: true}, ignore) != nil { // a restore reads it
		return err
	}
	return a.svc.VaultJobs.Remove(ctx, name)
}

func (a *API) forgetUnknownVault(ctx context.Context, req control.RemoveVault, removal placeRemoval) (control.VaultChange, error) {
	if !req.DryRun {
		if err := a.svc.VaultJobs.Forget(ctx, req.Vault); err != nil {
			return control.VaultChange{}, err
		}
	}
	if removal.ended.IsZero() {
		return control.VaultChange{}, fail.VaultNotFound(req.Vault)
	}
	plan := req.Would("stop waiting for vault %s", req.Vault)
	a.addRemoval(plan, removal)
	return control.VaultChange{Vault: control.Vault{Name: req.Vault}, GivenUp: removal.shown, Plan: plan}, nil
}
