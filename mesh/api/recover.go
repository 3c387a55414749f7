package api

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/recovery"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
)

func (a *API) recoveryOptions(ctx context.Context, req control.Recover) (recovery.Options, error) {
	scope := cmp.Or(req.Scope, &control.RecoveryScope{})
	options := recovery.Options{
		Pool: req.Pool, Accept: restore.Tolerance{Missing: req.AllowMissing, Damage: req.SkipDamaged},
		Adopt: scope.Adopt, Disk: scope.Disk, Place: scope.Place,
		// Nobody but root may make the daemon run a program.
		Settings: recovery.SettingsConsent{Digest: scope.Settings, Files: scope.Files && control.IsRoot(ctx)},
	}
	sources := slices.DeleteFunc([]bool{scope.Disk != "", scope.Vault != nil, scope.Place != ""}, func(set bool) bool { return !set })
	switch {
	case len(sources) > 1:
		return recovery.Options{}, problem.Usage("give at most one of a disk, a vault and a place.")
	case len(scope.Shares) > maxNamedShares:
		return recovery.Options{}, problem.Usage("at most %d shares can be named.", maxNamedShares)
	}
	for _, name := range scope.Shares {
		options.Shares = append(options.Shares, strings.TrimSuffix(name, "/"))
	}
	if scope.Sender != "" {
		sender, err := a.resolvePeer(scope.Sender)
		if err != nil {
			return recovery.Options{}, err
		}
		options.Sender = sender.ID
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

// describeRecoveryGap adds the ways past the lock of a vault, if one causes the gap.
func (a *API) describeRecoveryGap(gap model.Gap) problem.Silence {
	silence := problem.Silence{Appliance: gap.Appliance, Pool: gap.Pool, Reason: phrase.Of(gap.Reason)}
	name, isVault := model.VaultOf(gap.Pool)
	v := a.svc.Vaults.Named(name)
	if !isVault || v == nil || gap.Appliance != a.Name() {
		return silence
	}
	silence.RetryAt = v.Status().LockExpiry()
	silence.Hint = v.UnlockHint()
	return silence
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
	if shown.Settings, err = describeSettings(plan.Settings); err != nil {
		return control.RecoveryPlan{}, err
	}
	for _, disk := range plan.Adopts {
		shown.Adopts = append(shown.Adopts, control.AdoptedDisk{Pool: disk.Name, Path: disk.Path})
	}
	for _, g := range plan.Grants {
		shown.Grants = append(shown.Grants, control.RecoveredGrant{Grant: a.svc.View.Grant(g, nil), Pool: g.PoolName})
	}
	for _, gap := range plan.Plan.Gaps {
		silence := a.describeRecoveryGap(gap)
		problem.NoteSilence(ctx, silence)
		shown.Gaps = append(shown.Gaps, silence)
		place := phrase.Place(gap.Appliance, gap.Pool)
		warning := hint.Say("%s was not searched, and may have other or newer copies: %s", place, gap.Reason)
		if gap.Partial {
			warning = hint.Say("%s%s", place, gap.Describe(""))
		}
		shown.Warnings = append(shown.Warnings, warning)
	}
	shown.Warnings = append(shown.Warnings, finding.Explain(plan.Notices)...)
	for _, sentence := range asSentences(a.doubledVaultNotes(plan.Policies, nil)) {
		shown.Warnings = append(shown.Warnings, hint.Say("after the recovery, %s", sentence))
	}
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
func describeProblem(trouble error) phrase.Text {
	if e := problem.AsError(trouble); e.Code == problem.CodeSnapshotDamaged {
		return e.Msg.Clause() + "; " + phrase.Option("--skip-damaged", "skipping damaged files") + " restores the readable files and lists the rest"
	}
	return restore.Reason(trouble)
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
		return problem.Usage("a recovery uses all places of this appliance. To recover from a vault, take it over first.")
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
		addWarnings(&shown.Operation, finding.Explain(result.Notices))
		if !status.EndedAt.IsZero() {
			addWarnings(&shown.Operation, hint.Sentences(phrase.Each(a.coverageWarnings(ctx))))
		}
		for _, p := range result.Places {
			shown.Places = append(shown.Places, control.TestedPlace{
				Place: p.Place, Restore: describePlan(p.Plan), Warnings: finding.Explain(p.Notices), Failures: p.Failures,
			})
		}
		return send(shown)
	})
}
