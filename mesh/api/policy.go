package api

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/vault/sftp"
)

// Policies lists the policies of this appliance.
func (a *API) Policies(ctx context.Context, _ control.None) ([]control.Policy, error) {
	if _, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime); err != nil {
		return nil, err
	}
	all, err := a.svc.Policies.List(ctx)
	if err != nil {
		return nil, err
	}
	list := []control.Policy{}
	for _, status := range all {
		list = append(list, a.showPolicy(status))
	}
	return list, nil
}

// Policy returns one policy.
func (a *API) Policy(ctx context.Context, req control.PolicyRequest) (control.Policy, error) {
	all, err := a.Policies(ctx, control.None{})
	if err != nil {
		return control.Policy{}, err
	}
	return problem.Find("policy", req.Policy, all, func(p control.Policy) string { return p.Name })
}

// resolveTargets resolves names of the form APPLIANCE, APPLIANCE:POOL or VAULT. The name of a local pool is the last resort.
func (a *API) resolveTargets(given []string) ([]state.PolicyTarget, error) {
	var targets []state.PolicyTarget
	for _, to := range given {
		if at, err := sftp.ParseLocation(to); err == nil {
			return nil, fail.VaultNotAdded(at.String())
		}
		name, pool := a.splitTarget(to)
		peer, err := a.resolvePeer(name)
		if _, isPool := a.Engine.Pools.Named(to); isPool && err != nil && problem.AsError(err).Code == problem.CodeApplianceNotFound {
			targets = append(targets, state.PolicyTarget{Appliance: a.Me, Pool: to})
			continue
		}
		if err != nil {
			return nil, err
		}
		targets = append(targets, state.PolicyTarget{Appliance: peer.ID, Pool: pool})
	}
	return targets, nil
}

// resolveEntries resolves the places among some entries of a policy. One that the policy has need not exist any more.
func (a *API) resolveEntries(given control.PolicyEntries, of state.Policy) (policy.Entries, error) {
	entries := policy.Entries{Shares: given.Shares, Exclude: given.Exclude}
	for _, name := range given.To {
		if i := slices.IndexFunc(of.Targets, func(to state.PolicyTarget) bool { return a.svc.View.Target(to) == name }); i >= 0 {
			entries.Targets = append(entries.Targets, of.Targets[i])
			continue
		}
		targets, err := a.resolveTargets([]string{name})
		if err != nil {
			return policy.Entries{}, err
		}
		entries.Targets = append(entries.Targets, targets...)
	}
	return entries, nil
}

// policyRequest resolves a request that states whole lists.
func (a *API) policyRequest(req control.SetPolicy) (policy.Request, error) {
	if !req.Add.IsZero() || !req.Remove.IsZero() {
		return policy.Request{}, problem.Usage("only an edit of a policy can add or remove entries.")
	}
	targets, err := a.resolveTargets(req.To)
	if err != nil {
		return policy.Request{}, err
	}
	return policy.Request{
		Name: req.Name, All: req.All, Shares: req.Shares, Exclude: req.Exclude, Targets: targets, Copies: req.Copies,
		ReplaceAfterSeconds: req.ReplaceAfterSeconds, Enabled: req.Enabled, Set: req.Set,
	}, nil
}

// resolvePolicy returns the policy that a name or unique prefix selects.
func (a *API) resolvePolicy(given string) (state.Policy, error) {
	all, err := state.Read(a.Store, (*state.Tx).Policies)
	if err != nil {
		return state.Policy{}, err
	}
	return problem.Find("policy", given, all, func(p state.Policy) string { return p.Name })
}

// editRequest resolves the edit of a policy.
func (a *API) editRequest(req control.SetPolicy) (policy.Request, error) {
	whole := req
	whole.Add = control.PolicyEntries{}
	whole.Remove = control.PolicyEntries{}
	resolved, err := a.policyRequest(whole)
	if err != nil {
		return policy.Request{}, err
	}
	p, err := a.resolvePolicy(req.Name)
	if err != nil {
		return policy.Request{}, err
	}
	resolved.Name = p.Name
	if resolved.Add, err = a.resolveEntries(req.Add, p); err != nil {
		return policy.Request{}, err
	}
	resolved.Remove, err = a.resolveEntries(req.Remove, p)
	return resolved, err
}

// AddPolicy adds a policy and creates its tasks.
func (a *API) AddPolicy(ctx context.Context, req control.SetPolicy) (control.PolicyChange, error) {
	resolved, err := a.policyRequest(req)
	if err != nil {
		return control.PolicyChange{}, err
	}
	bound, err := a.bindIgnored(ctx, &resolved.Set)
	if err != nil {
		return control.PolicyChange{}, err
	}
	change, err := a.svc.Policies.Add(ctx, resolved, req.DryRun)
	if err != nil {
		return control.PolicyChange{}, err
	}
	shown := a.showPolicyChange(ctx, change, req.Set, req.Would("add policy %s", change.Name))
	shown.Caveats = append(bound, shown.Caveats...)
	return shown, nil
}

// EditPolicy changes, enables or disables a policy and its tasks.
func (a *API) EditPolicy(ctx context.Context, req control.SetPolicy) (control.PolicyChange, error) {
	resolved, err := a.editRequest(req)
	if err != nil {
		return control.PolicyChange{}, err
	}
	bound, err := a.bindIgnored(ctx, &resolved.Set)
	if err != nil {
		return control.PolicyChange{}, err
	}
	change, err := a.svc.Policies.Edit(ctx, resolved, req.DryRun)
	if err != nil {
		return control.PolicyChange{}, err
	}
	would := req.Would("edit policy %s", change.Name)
	if change.Unchanged {
		would = req.Would("leave policy %s as it is", change.Name)
	}
	shown := a.showPolicyChange(ctx, change, req.Set, would)
	shown.Caveats = append(bound, shown.Caveats...)
	return shown, nil
}

// AddRecursive adds the policy that replicates a share with its nested subvolumes to one target.
func (a *API) AddRecursive(ctx context.Context, req control.AddTask) (control.PolicyChange, error) {
	if req.LocalOnly {
		return control.PolicyChange{}, problem.BadFlags("--recursive needs a target.")
	}
	pool, share, err := a.FindShare(ctx, req.Share)
	if err != nil {
		return control.PolicyChange{}, err
	}
	to, targetPool := a.splitTarget(req.To)
	patch := req.Patch()
	if req.NoVerify {
		patch.VerifyEverySeconds = new(int64)
	}
	change, err := a.AddPolicy(ctx, control.SetPolicy{
		Name:   cmp.Or(req.Name, plan.TaskName(share.Name, to, func(string) bool { return false })),
		Shares: []string{placement.Literal(pool.Name + ":" + share.Name)},
		To:     []string{to + ":" + cmp.Or(req.Pool, targetPool)}, Set: patch, Dry: req.Dry,
	})
	if err != nil {
		return control.PolicyChange{}, err
	}
	if req.Pool != "" && targetPool != "" && req.Pool != targetPool {
		change.Caveats = append(change.Caveats, phrase.Sprintf("two target pools were given, and only %s is used", req.Pool))
	}
	return change, nil
}

// RemovePolicy removes a policy. Its replicas stay.
func (a *API) RemovePolicy(ctx context.Context, req control.RemovePolicy) (control.PolicyChange, error) {
	p, err := a.resolvePolicy(req.Policy)
	if err != nil {
		return control.PolicyChange{}, err
	}
	change, err := a.svc.Policies.Remove(ctx, p.Name, req.KeepTasks, req.DryRun)
	if err != nil {
		return control.PolicyChange{}, err
	}
	return a.showPolicyChange(ctx, change, task.Patch{}, req.Would("remove policy %s", p.Name)), nil
}

// Site returns the location of this appliance.
func (a *API) Site(context.Context, control.None) (control.Site, error) {
	me, err := state.Read(a.Store, (*state.Tx).Appliance)
	return control.Site{Site: me.Site}, err
}

// SetSite names the location of this appliance.
func (a *API) SetSite(_ context.Context, req control.Site) (control.Site, error) {
	site := parse.Normalize(req.Site)
	if err := a.svc.Roster.SetSite(site, false); err != nil {
		return control.Site{}, err
	}
	return control.Site{Site: site}, nil
}

// Drain moves the copies of this appliance's shares away from another appliance.
func (a *API) Drain(ctx context.Context, req control.DrainAppliance) (control.Drain, error) {
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.Drain{}, err
	}
	successor, err := a.successorIn(req, peer)
	if err != nil {
		return control.Drain{}, err
	}
	progress, err := a.svc.Policies.Drain(ctx, peer.ID, successor.ID, !req.Undo, req.DryRun)
	if errors.Is(err, policy.ErrTrustWithdrawn) {
		return control.Drain{}, problem.Usage("the trust in %s was withdrawn, so it cannot take the copies.", successor.Name).
			Hint(hint.ApplianceTrust.For(successor.Name).Remark("its administrator can then read them"))
	}
	if err != nil {
		return control.Drain{}, err
	}
	drain := control.Drain{
		Appliance: peer.Name, Placed: a.showPlaced(progress.Placed), Blocked: a.showGoals(progress.Blocked),
		Remaining: append([]string{}, progress.Remaining...), Dependants: a.sortedNames(progress.Dependants),
		Plan: req.Would("drain %s", peer.Name), Complete: progress.IsComplete(),
		TrustsSuccessor: progress.TrustsSuccessor, Policies: progress.Policies, Superseded: progress.Superseded,
		History: a.svc.View.History(progress.Unmoved),
	}
	if !progress.Successor.IsZero() {
		drain.Successor = a.Peers.NameOf(progress.Successor)
	}
	for _, m := range progress.Moves {
		share := control.DrainedShare{Share: m.Share, Pool: m.Pool, State: control.DrainState(m.State), Task: m.Task}
		if !m.To.IsZero() {
			share.To = a.Peers.NameOf(m.To)
		}
		share.SnapshotsLeft = m.History.Snapshots
		share.Reason, share.Hint = a.svc.View.HistoryMove(m, peer.Name, share.To)
		drain.Shares = append(drain.Shares, share)
	}
	sharetree.MarkParts(drain.Shares, func(row *control.DrainedShare) (string, string, *string) { return row.Pool, row.Share, &row.PartOf })
	if req.DryRun {
		drain.Plan.Facts = a.style().Drain(drain)
	}
	return drain, nil
}

// successorIn returns the appliance that req chooses in place of drained, or the zero Peer.
func (a *API) successorIn(req control.DrainAppliance, drained state.Peer) (state.Peer, error) {
	if req.To == "" {
		return state.Peer{}, nil
	}
	if req.Undo {
		return state.Peer{}, problem.BadFlags("--to and --undo cannot be used together.")
	}
	successor, err := a.otherPeer(req.To)
	switch {
	case err != nil:
		return state.Peer{}, err
	case successor.ID == drained.ID:
		return state.Peer{}, problem.Usage("%s cannot take its own place.", drained.Name)
	case successor.Draining:
		return state.Peer{}, problem.Usage("%s is drained and takes no new copies.", successor.Name)
	}
	return successor, nil
}

// Trust gives or withdraws the consent that policies and drains may put copies on another appliance.
func (a *API) Trust(ctx context.Context, req control.TrustAppliance) (control.TrustChange, error) {
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.TrustChange{}, err
	}
	trust := state.TrustGiven
	plan := req.Would("trust %s with the files of %s", peer.Name, a.Name())
	if req.Undo {
		trust = state.TrustWithdrawn
		plan = req.Would("no longer trust %s with the files of %s", peer.Name, a.Name())
	}
	done, err := a.svc.Policies.SetTrust(ctx, peer.ID, trust, req.DryRun)
	if err != nil {
		return control.TrustChange{}, err
	}
	change := control.TrustChange{
		Appliance: peer.Name, ID: peer.ID.String(), Trusted: !req.Undo, Unchanged: done.Unchanged,
		Placed: a.showPlaced(done.Placed), Archived: done.Archived, Remaining: done.Remaining, Resumed: done.Resumed, Plan: plan,
	}
	if req.DryRun {
		plan.Facts = new(say.Style).TrustChange(change)
	}
	return change, nil
}
