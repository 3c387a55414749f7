package api

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/step"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/recovery"
	"btrmesh/mesh/internal/commands/restore"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/sharetree"
	"btrmesh/mesh/internal/support/operation"
	"btrmesh/mesh/say"
	"btrmesh/state"
)

// ReplaceAppliance authorises the successor of a lost appliance.
func (a *API) ReplaceAppliance(ctx context.Context, req control.ReplaceAppliance) (control.Replacement, error) {
	var successor state.Peer
	if req.Successor != "" {
		var err error
		if successor, err = a.resolvePeer(req.Successor); err != nil {
			return control.Replacement{}, err
		}
	}
	lost, err := a.findLost(ctx, req.Appliance, successor.ID)
	if err != nil {
		return control.Replacement{}, err
	}
	shares, err := a.svc.Recovery.Replace(ctx, lost, successor, req.DryRun)
	if err != nil {
		return control.Replacement{}, err
	}
	plan := req.Would("remove %s from the mesh and give its grants and %s to %s",
		lost.Name, control.Count(int64(len(shares)), "replica"), cmp.Or(successor.Name, "a new appliance"))
	return control.Replacement{
		Appliance: lost.Name, ApplianceID: lost.ID.String(), Successor: successor.Name, Shares: shares, Plan: plan,
	}, nil
}

// findLost resolves the whole name or the ID of a source of local replicas. It need not be a member,
// and the successor may have the same name.
func (a *API) findLost(ctx context.Context, given string, successor certs.ID) (state.Peer, error) {
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return state.Peer{}, err
	}
	var ids []string
	var lost state.Peer
	for _, r := range replicas {
		id, err := certs.ParseID(r.Newest().Source) // unchanged by an earlier, perhaps interrupted replacement
		if err != nil || r.ID.Source != successor {
			id = r.ID.Source
		}
		name := a.Peers.NameOf(id)
		if name == id.Short() {
			name = r.SourceName
		}
		named := strings.EqualFold(name, given) || strings.EqualFold(r.SourceName, given) || namedByID(id.String(), given)
		if named && id != successor && id != a.Me && !slices.Contains(ids, id.Short()) {
			lost, ids = state.Peer{ID: id, Name: name}, append(ids, id.Short())
		}
	}
	if len(ids) == 0 {
		lost, ids = a.findOrigin(replicas, given, successor)
	}
	switch len(ids) {
	case 0:
		return lost, control.Errorf(control.CodeReplicaNotFound, "%s has no replica from %.80q that it could pass on.", a.Name(), given).
			Fact("run this on an appliance that holds the replicas; if the successor is not paired yet, omit its name").
			Fact("%s", step.RecoverFrom(step.Location).Intro("if the copies are in a vault, run on the successor instead")).
			Hint("btrmesh replica list")
	case 1:
		return lost, nil
	}
	return lost, fail.AmbiguousName(given, "appliance", ids)
}

// findOrigin is like findLost for an appliance of whose shares there are only relayed copies here. It also
// returns the IDs of all appliances that match.
func (a *API) findOrigin(replicas []inventory.Replica, given string, successor certs.ID) (lost state.Peer, ids []string) {
	for _, r := range replicas {
		candidates := []certs.ID{a.svc.Holders.OriginOf(r), r.Record.Heir}
		for _, m := range a.Peers.Others() {
			candidates = append(candidates, m.ID)
		}
		for _, id := range candidates {
			peer := state.Peer{ID: id, Name: a.Peers.NameOf(id)}
			named := strings.EqualFold(peer.Name, given) || namedByID(id.String(), given)
			isOther := !id.IsZero() && id != successor && id != a.Me && !slices.Contains(ids, id.Short())
			if named && isOther && a.svc.Recovery.IsRelayedFrom(r, peer) {
				lost = peer
				ids = append(ids, id.Short())
			}
		}
	}
	return lost, ids
}

func (a *API) recoveryOptions(ctx context.Context, req control.Recover) (recovery.Options, error) {
	scope := cmp.Or(req.Scope, &control.RecoveryScope{})
	options := recovery.Options{
		Pool: req.Pool, Accept: restore.Tolerance{Missing: req.AllowMissing, Damage: req.SkipDamaged},
		Adopt: scope.Adopt, Disk: scope.Disk, Place: scope.Place,
	}
	sources := slices.DeleteFunc([]bool{scope.Disk != "", scope.Vault != nil, scope.Place != ""}, func(set bool) bool { return !set })
	switch {
	case len(sources) > 1:
		return recovery.Options{}, control.Usage("give at most one of a disk, a vault and a place.")
	case len(scope.Shares) > maxNamedShares:
		return recovery.Options{}, control.Usage("at most %d shares can be named.", maxNamedShares)
	}
	for _, name := range scope.Shares {
		options.Shares = append(options.Shares, strings.TrimSuffix(name, "/"))
	}
	if scope.Vault != nil {
		access := *scope.Vault
		access.MustExist = true
		vault, err := a.vaultRequest(ctx, access)
		if err != nil {
			return recovery.Options{}, err
		}
		options.Vault = &vault
	}
	return options, nil
}

// lockExpiry returns when the lock that causes a gap expires. It returns zero for other gaps.
func (a *API) lockExpiry(gap model.Gap) time.Time {
	name, isVault := model.VaultOf(gap.Pool)
	v := a.svc.Vaults.Named(name)
	if !isVault || v == nil || gap.Appliance != a.Name() {
		return time.Time{}
	}
	return v.Status().LockExpiry()
}

// RecoveryPlan returns the work that Recover would do.
func (a *API) RecoveryPlan(ctx context.Context, req control.Recover) (control.RecoveryPlan, error) {
	options, err := a.recoveryOptions(ctx, req)
	if err != nil {
		return control.RecoveryPlan{}, err
	}
	plan, err := a.svc.Recovery.Plan(ctx, options)
	if err != nil {
		return control.RecoveryPlan{}, err
	}
	shown := control.RecoveryPlan{Shares: []control.RecoveredShare{}, Restore: describePlan(plan.Plan), Blocked: plan.Blocked}
	for _, disk := range plan.Adopts {
		shown.Adopts = append(shown.Adopts, control.AdoptedDisk{Pool: disk.Name, Path: disk.Path})
	}
	for _, gap := range plan.Plan.Gaps {
		silence := control.Silence{Appliance: gap.Appliance, Pool: gap.Pool, Reason: gap.Reason, RetryAt: a.lockExpiry(gap)}
		control.NoteSilence(ctx, silence)
		shown.Gaps = append(shown.Gaps, silence)
		place := gap.Appliance + say.Prefixed(":", gap.Pool)
		warning := place + " was not searched, and may have other or newer copies: " + gap.Reason
		if gap.Partial {
			warning = gap.Describe(place)
		}
		shown.Warnings = append(shown.Warnings, warning)
	}
	shown.Warnings = append(shown.Warnings, describeNotices(plan.Notices)...)
	for _, s := range plan.Shares {
		share := control.RecoveredShare{
			Share: s.Name, Pool: s.Pool, From: s.From, TakenAt: s.Taken, EstimateBytes: s.Bytes, Tasks: append([]string{}, s.Tasks...),
		}
		if s.Problem != nil {
			share.Problem = describeProblem(s.Problem)
		}
		for _, newer := range s.Newer {
			share.Newer = append(share.Newer, control.NewerSnapshot{
				Snapshot: newer.Name, From: a.svc.View.Place(newer.In), Task: newer.Task,
			})
		}
		shown.Shares = append(shown.Shares, share)
	}
	sharetree.MarkParts(shown.Shares, func(row *control.RecoveredShare) (string, string, *string) { return row.Pool, row.Share, &row.PartOf })
	for _, p := range plan.Policies {
		shown.Policies = append(shown.Policies, p.Name)
		shown.PolicyRules = append(shown.PolicyRules, a.describeRecoveredPolicy(p))
	}
	return shown, nil
}

// describeProblem says why a share cannot be recovered. It names no files, because read-only clients see the plan.
func describeProblem(problem error) string {
	if e := control.AsError(problem); e.Code == control.CodeSnapshotDamaged {
		return strings.TrimSuffix(e.Msg, ".") + "; --skip-damaged restores the readable files and lists the rest"
	}
	return restore.Reason(problem)
}

func (a *API) describeRecoveredPolicy(p state.Policy) control.Policy {
	shown := control.Policy{
		Name: p.Name, Enabled: !p.Disabled, Shares: p.Shares, Exclude: p.Exclude, Copies: p.Copies,
		ReplaceAfterSeconds: int64(p.ReplaceAfter / time.Second), TaskSettings: p.Settings, Selected: []control.PolicyShare{},
	}
	for _, to := range p.Targets {
		shown.To = append(shown.To, a.Peers.NameOf(to.Appliance)+say.Prefixed(":", to.Pool))
	}
	return shown
}

// Recover restores the shares, tasks and policies of the appliance that this one replaces. It continues
// if the client disconnects.
func (a *API) Recover(ctx context.Context, req control.Recover, send func(control.Operation) error) error {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	options, err := a.recoveryOptions(ctx, req)
	if err != nil {
		return err
	}
	if options.Vault != nil || options.Place != "" {
		return control.Usage("a recovery uses all places of this appliance. To recover from a vault, take it over first.")
	}
	o, err := a.svc.Recovery.Recover(ctx, options)
	if err != nil {
		return err
	}
	describe := func(status operation.Status, result restore.Outcome) control.Operation {
		return a.withMounts(ctx, describeOutcome(status, result), result.Shares...)
	}
	return follow(ctx, o, describe, send)
}

// TestRecovery rehearses a recovery from each place, and keeps nothing. It continues if the client disconnects.
func (a *API) TestRecovery(ctx context.Context, req control.Recover, send func(control.RecoveryTest) error) error {
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	options, err := a.recoveryOptions(ctx, req)
	if err != nil {
		return err
	}
	o, err := a.svc.Recovery.TestRecovery(ctx, options)
	if err != nil {
		return err
	}
	return o.Follow(ctx, func(status operation.Status, result recovery.Rehearsal) error {
		shown := control.RecoveryTest{Operation: describeOperation(status)}
		setWarnings(&shown.Operation, result.Notices)
		if !status.EndedAt.IsZero() {
			appendWarnings(&shown.Operation, a.coverageWarnings(ctx))
		}
		for _, p := range result.Places {
			shown.Places = append(shown.Places, control.TestedPlace{
				Place: p.Place, Restore: describePlan(p.Plan), Warnings: describeNotices(p.Notices), Failures: p.Failures,
			})
		}
		return send(shown)
	})
}
